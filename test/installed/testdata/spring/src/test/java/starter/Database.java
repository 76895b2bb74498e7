package starter;

/** Says which database the tests have. A test for only one of them has, for example, {@code @EnabledIf("starter.Database#isMariaDB")}. */
public final class Database {
    private Database() {
    }

    public static boolean isMariaDB() {
        return System.getenv("SPRING_DATASOURCE_URL").startsWith("jdbc:mariadb:");
    }

    public static boolean isPostgreSQL() {
        return System.getenv("SPRING_DATASOURCE_URL").startsWith("jdbc:postgresql:");
    }
}
