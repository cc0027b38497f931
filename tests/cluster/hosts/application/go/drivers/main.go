// Connects with the Go drivers in the arguments, at their defaults and with the variables of an application.
// Four goroutines share each driver, and every answer has to be that of its own query. With TLS, a name that no certificate has is refused.
package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"database/sql"
	"fmt"
	"log"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/gomodule/redigo/redis"
	"github.com/jackc/pgx/v4/pgxpool"
	_ "github.com/lib/pq"
	"github.com/nats-io/nats.go"
)

const clients, queries = 4, 250

// An echo asks a server to join its two texts.
type echo func(client, query string) (string, error)

var drivers = map[string]struct {
	variable string
	connect  func(url string) (echo, error)
}{
	"lib/pq":  {"DATABASE_URL", libPq},
	"pgx":     {"DATABASE_URL", pgx},
	"redigo":  {"REDIS_URL", redigo},
	"nats.go": {"NATS_URL", natsGo},
}

// Each client has a statement of its own, so that one which runs with another's arguments shows.
func statement(client string) string { return "SELECT '" + client + "' || $1::text" }

func libPq(url string) (echo, error) {
	db, err := sql.Open("postgres", url)
	if err != nil {
		return nil, err
	}
	return func(client, query string) (answer string, err error) {
		err = db.QueryRow(statement(client), query).Scan(&answer)
		return
	}, db.Ping()
}

func pgx(url string) (echo, error) {
	pool, err := pgxpool.Connect(context.Background(), url)
	return func(client, query string) (answer string, err error) {
		err = pool.QueryRow(context.Background(), statement(client), query).Scan(&answer)
		return
	}, err
}

func redigo(url string) (echo, error) {
	ca, err := os.ReadFile(os.Getenv("REDIS_CA_FILE"))
	if err != nil {
		return nil, err
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	pool := &redis.Pool{MaxIdle: clients, Dial: func() (redis.Conn, error) {
		return redis.DialURL(url, redis.DialTLSConfig(&tls.Config{RootCAs: roots}))
	}}
	ask := func(client, query string) (string, error) {
		connection := pool.Get()
		defer connection.Close()
		return redis.String(connection.Do("ECHO", client+query))
	}
	_, err = ask("", "")
	return ask, err
}

func natsGo(url string) (echo, error) {
	connection, err := nats.Connect(url, nats.RootCAs(os.Getenv("NATS_CA_FILE")))
	if err != nil {
		return nil, err
	}
	_, err = connection.Subscribe("drivers.go", func(request *nats.Msg) { _ = request.Respond(request.Data) })
	return func(client, query string) (string, error) {
		reply, err := connection.Request("drivers.go", []byte(client+query), 20*time.Second)
		if err != nil {
			return "", err
		}
		return string(reply.Data), nil
	}, err
}

// outcomes counts the answers by what they were.
func outcomes(ask echo) map[string]int {
	var all sync.WaitGroup
	var lock sync.Mutex
	counts := map[string]int{}
	for number := 0; number < clients; number++ {
		client := fmt.Sprintf("client %d, ", number)
		all.Add(1)
		go func() {
			defer all.Done()
			for number := 0; number < queries; number++ {
				query, outcome := fmt.Sprint("query ", number), "right"
				if answer, err := ask(client, query); err != nil {
					outcome = err.Error()
				} else if answer != client+query {
					outcome = "the answer to another query"
				}
				lock.Lock()
				counts[outcome]++
				lock.Unlock()
			}
		}()
	}
	all.Wait()
	return counts
}

func main() {
	log.SetFlags(0)
	for _, name := range os.Args[1:] {
		driver := drivers[name]
		url := os.Getenv(driver.variable)
		ask, err := driver.connect(url)
		if err != nil {
			log.Fatalf("%s cannot connect: %v", name, err)
		}
		counts := outcomes(ask)
		if counts["right"] != clients*queries {
			log.Fatalf("%s gets wrong answers: %v", name, counts)
		}
		fmt.Printf("%s gets %d of %d answers right\n", name, counts["right"], clients*queries)
		if strings.Contains(url, "sslmode=disable") {
			continue
		}
		if _, err := driver.connect(strings.ReplaceAll(url, "@", "@wrong-")); err == nil || !strings.Contains(err.Error(), "not wrong-") {
			log.Fatalf("%s does not refuse a wrong name: %v", name, err)
		}
	}
}
