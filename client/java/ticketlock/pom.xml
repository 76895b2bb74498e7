<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>

  <parent>
    <groupId>ticketlock</groupId>
    <artifactId>ticketlock-parent</artifactId>
    <version>${revision}</version>
  </parent>

  <artifactId>ticketlock</artifactId>
  <description>The Java client of ticketd. It has no dependencies.</description>

  <properties>
    <!-- The jar carries the fence's SQL. A build in a copy of client/java names this directory on the command line. -->
    <fencing.directory>${project.basedir}/../../../deploy/fencing</fencing.directory>
  </properties>

  <dependencies>
    <!-- From 1.10 on, jqwik's terms exclude coding agents, and each run prints instructions for them. -->
    <dependency>
      <groupId>net.jqwik</groupId>
      <artifactId>jqwik</artifactId>
      <version>1.9.3</version>
      <scope>test</scope>
    </dependency>
    <dependency>
      <groupId>com.google.code.gson</groupId>
      <artifactId>gson</artifactId>
      <version>2.15.0</version>
      <scope>test</scope>
    </dependency>
  </dependencies>

  <build>
    <resources>
      <resource>
        <directory>src/main/resources</directory>
      </resource>
      <resource>
        <directory>${fencing.directory}</directory>
        <targetPath>ticketlock/fencing</targetPath>
        <includes>
          <include>*.sql</include>
        </includes>
      </resource>
    </resources>
    <plugins>
      <plugin>
        <artifactId>maven-jar-plugin</artifactId>
        <configuration>
          <archive>
            <manifestEntries>
              <Automatic-Module-Name>ticketlock</Automatic-Module-Name>
            </manifestEntries>
          </archive>
        </configuration>
      </plugin>
    </plugins>
  </build>
</project>
