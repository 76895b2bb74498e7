<?xml version="1.0" encoding="UTF-8"?>
<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>example</groupId>
  <artifactId>application</artifactId>
  <version>1</version>

  <properties>
    <maven.compiler.release>25</maven.compiler.release>
    <project.build.sourceEncoding>UTF-8</project.build.sourceEncoding>
  </properties>

  <!-- The client itself must come with these two. -->
  <dependencies>
    <dependency>
      <groupId>ticketlock</groupId>
      <artifactId>ticketlock-shedlock</artifactId>
      <version>${ticketlock.version}</version>
    </dependency>
    <dependency>
      <groupId>ticketlock</groupId>
      <artifactId>ticketlock-test</artifactId>
      <version>${ticketlock.version}</version>
    </dependency>
  </dependencies>

  <build>
    <plugins>
      <plugin>
        <artifactId>maven-compiler-plugin</artifactId>
        <version>3.16.0</version>
      </plugin>
      <plugin>
        <artifactId>maven-dependency-plugin</artifactId>
        <version>3.11.0</version>
      </plugin>
    </plugins>
  </build>
</project>
