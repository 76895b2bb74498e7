package starter;

/** Says which database the tests have. A test for MySQL and MariaDB has {@code @DisabledIf("starter.Database#isPostgreSQL")}. */
public final class Database {
    private Database() {
    }

    public static boolean isPostgreSQL() {
        return System.getenv("SPRING_DATASOURCE_URL").startsWith("jdbc:postgresql:");
    }
}
