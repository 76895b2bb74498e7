package benchmarks

import (
	"bufio"
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
)

var errRedisPassword = errors.New("the password is missing or wrong")

// redisCaller makes one call at a time on a blocking connection, outside the load.
type redisCaller struct {
	nc net.Conn
	in *bufio.Reader
}

// greetRedis authenticates if there is a password.
func greetRedis(nc net.Conn, password []byte) (*redisCaller, error) {
	redis := &redisCaller{nc, bufio.NewReader(nc)}
	if password == nil {
		return redis, nil
	}
	_, err := redis.call("AUTH", string(password))
	return redis, err
}

func encodeCommand(words ...string) []byte {
	command := fmt.Appendf(nil, "*%d\r\n", len(words))
	for _, word := range words {
		command = fmt.Appendf(command, "$%d\r\n%s\r\n", len(word), word)
	}
	return command
}

// call returns the reply as text. Of an array it returns the last element, which for CONFIG GET is the value.
func (r *redisCaller) call(words ...string) (string, error) {
	if _, err := r.nc.Write(encodeCommand(words...)); err != nil {
		return "", err
	}
	text, elements, err := r.read()
	for ; err == nil && elements > 0; elements-- {
		text, _, err = r.read()
	}
	if err != nil {
		return "", fmt.Errorf("%s: %w", words[0], err)
	}
	return text, nil
}

// read returns a value, or the number of elements of an array that follow.
func (r *redisCaller) read() (text string, elements int, err error) {
	raw, err := r.in.ReadSlice('\n')
	if err != nil {
		return "", 0, err
	}
	kind := raw[0]
	rest := strings.TrimSpace(string(raw[1:]))
	size, sizeErr := strconv.Atoi(rest)
	switch {
	case kind == '+' || kind == ':':
		return rest, 0, nil
	case kind == '*' && sizeErr == nil:
		return "", size, nil
	case kind == '$' && sizeErr == nil && size >= 0 && size <= readBytes:
		value := make([]byte, size+len("\r\n"))
		_, err := io.ReadFull(r.in, value)
		return string(value[:size]), 0, err
	case kind == '-' && (strings.HasPrefix(rest, "NOAUTH") || strings.HasPrefix(rest, "WRONGPASS")):
		return "", 0, errRedisPassword
	}
	return "", 0, fmt.Errorf("%q", strings.TrimSpace(string(raw)))
}

// redisSettings decide how safe and how fast a lock is. None of them is a secret.
var redisSettings = []string{"appendonly", "appendfsync", "save", "io-threads", "min-replicas-to-write", "tls-replication"}

// describe returns what it has learned before an error. Hosted servers often forbid CONFIG.
func (d *redisDriver) describe(nc net.Conn, c *conn) (server Server, err error) {
	redis, err := greetRedis(nc, c.w.cfg.Secret)
	if err != nil {
		return server, err
	}
	text, err := redis.call("INFO")
	if err != nil {
		return server, err
	}
	info := map[string]string{}
	for line := range strings.Lines(text) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), ":")
		info[name] = value
	}
	server.Version = cmp.Or(info["valkey_version"], info["redis_version"]) // Valkey also gives a version of Redis
	server.Settings = map[string]string{"replicas": info["connected_slaves"]}
	for _, name := range redisSettings {
		if server.Settings[name], err = redis.call("CONFIG", "GET", name); err != nil {
			delete(server.Settings, name)
			return server, err
		}
	}
	return server, nil
}
