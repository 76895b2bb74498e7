<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>ticketlock</groupId>
    <artifactId>ticketlock-parent</artifactId>
    <version>${revision}</version>
  </parent>

  <artifactId>ticketlock-test</artifactId>
  <description>A throw-away ticketd for an application's tests</description>

  <properties>
    <opentelemetry.version>1.69.1</opentelemetry.version>
  </properties>

  <dependencies>
    <dependency>
      <groupId>ticketlock</groupId>
      <artifactId>ticketlock</artifactId>
      <version>${project.version}</version>
    </dependency>
    <!-- For the example in ticketlock.example, which needs a real server. -->
    <dependency>
      <groupId>io.opentelemetry</groupId>
      <artifactId>opentelemetry-sdk-testing</artifactId>
      <version>${opentelemetry.version}</version>
      <scope>test</scope>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <artifactId>maven-jar-plugin</artifactId>
        <configuration>
          <archive>
            <manifestEntries>
              <Automatic-Module-Name>ticketlock.test</Automatic-Module-Name>
            </manifestEntries>
          </archive>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
