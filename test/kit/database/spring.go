package database

import (
	"context"

	"ticketing/deploy/fencing"
)

// ForSpring is a running server for a Spring Boot application that uses the fence.
type ForSpring interface {
	// CreateForSpring makes a database that has the fence, runs the statements of schema in it, and
	// returns the environment of an application that uses it.
	CreateForSpring(ctx context.Context, database, schema string) (environment []string, err error)
	// Query runs statements, and returns a line for each row that they select.
	Query(ctx context.Context, database, statements string) (string, error)
	Stop() error
}

// SpringServer is a kind of server with which the Spring Boot starter is tested.
type SpringServer struct {
	Name  string
	Start func() (ForSpring, error)
}

// The kinds of server.
var (
	PostgreSQLForSpring = SpringServer{"PostgreSQL", func() (ForSpring, error) { return StartPostgreSQL() }}
	MariaDBForSpring    = SpringServer{"MariaDB", func() (ForSpring, error) { return StartMariaDB() }}
	MySQLForSpring      = SpringServer{"MySQL", func() (ForSpring, error) { return StartMySQL() }}
	// SpringServers lists those that Debian has.
	SpringServers = []SpringServer{PostgreSQLForSpring, MariaDBForSpring}
)

// CreateForSpring implements ForSpring.
func (p *PostgreSQL) CreateForSpring(ctx context.Context, database, schema string) ([]string, error) {
	_, err := p.Create(ctx, database, schema)
	return springEnvironment("jdbc:postgresql://"+p.Addr()+"/"+database+"?sslmode=disable", "postgres", p.password), err
}

// CreateForSpring implements ForSpring.
func (m *MySQL) CreateForSpring(_ context.Context, database, schema string) ([]string, error) {
	driver, options, fence := "mysql", "", fencing.MySQL
	if m.client == "mariadb" {
		// Since 4.0 the driver demands TLS by default, which this server does not offer.
		driver, options, fence = "mariadb", "?sslMode=disable", fencing.MariaDB
	}
	return springEnvironment("jdbc:"+driver+"://"+m.Addr()+"/"+database+options, m.User, m.Password), m.Create(database, fence+schema)
}

func springEnvironment(url, user, password string) []string {
	return []string{"SPRING_DATASOURCE_URL=" + url, "SPRING_DATASOURCE_USERNAME=" + user, "SPRING_DATASOURCE_PASSWORD=" + password}
}
