package main

import "slices"

// All loads of one language are in one part, so that they take turns and can be compared with each other.
const (
	recommendedGo   = "recommended-go"
	recommendedJava = "recommended-java"
)

// javaWarmUps is high because ZooKeeper's three servers have to be compiled too.
const javaWarmUps = 15

// The commands of the Go libraries, whose callers each have a key of their own.
const (
	goDo        = "bin/ours -keys=own do"
	goRedislock = "bin/rivals -keys=own redislock"
)

// The flags of these loads are the modes of benchmarks/clients/README.md.
var (
	goAlone       = load{"Go, one caller", 1, 1, 0, ""}
	goMany        = load{"Go, 64 goroutines", 1, 64, 0, ""}
	goCrowd       = load{"Go, 512 goroutines", 1, 512, 0, ""}
	goSeparate    = load{"Go, 64 separate clients", 1, 64, 0, "own-clients"}
	goPlain       = load{"Go, 64 goroutines, without TLS", 1, 64, 0, ""}
	goPlainOneKey = load{"Go, 64 goroutines on one key, without TLS", 1, 64, 0, "one-key"}
	javaMany      = load{"Java, 64 threads", 1, 64, 0, ""}
	javaOneKey    = load{"Java, 64 threads on one key", 1, 64, 0, "one-key"}
)

// rival is what the recommended setup is compared with at some loads.
type rival struct {
	part, target, title string
	loads               []load
}

var (
	redislock    = rival{recommendedGo, "redis", "redislock on Redis", []load{goAlone, goMany, goCrowd, goSeparate}}
	syncedWrites = rival{recommendedGo, "sync", "two bare synced writes with their round trips", []load{goAlone}}
	etcdMutex    = rival{recommendedGo, "etcd", "etcd's mutex", []load{goPlain, goPlainOneKey}}
	redisson     = rival{recommendedJava, "redis", "Redisson on Redis", []load{javaMany, javaOneKey}}
	curator      = rival{recommendedJava, "zookeeper", "Curator on ZooKeeper", []load{javaMany, javaOneKey}}

	rivals = []rival{redislock, syncedWrites, etcdMutex, redisson, curator}
)

// recommendedParts compare three members on disk with what users would run instead, and with the baseline if there is one.
func (c *comparison) recommendedParts() []part {
	fromGo := func(s *server, language, command string, loads []load) *server {
		return c.loadedBy(s, language, command, 1).with(loads...)
	}
	fromJava := func(s *server, library string, loads []load) *server {
		return c.loadedBy(s, "java", "java Load "+library, javaWarmUps).with(loads...)
	}
	clusters := func(target, language, command string) []*server {
		return []*server{
			fromGo(c.secureCluster(target), language, command, redislock.loads),
			fromGo(c.threeNodes(target), language, command, etcdMutex.loads),
		}
	}
	var baseline []*server
	if c.ticketdProgram("baseline") != "" {
		baseline = clusters("baseline", "go-baseline", "bin/ours-baseline -keys=own do")
	}
	// In the middle, ticketd runs next in time to both the baseline and the rival.
	goServers := slices.Concat(baseline, clusters("ticketd", "go", goDo), []*server{
		c.syncedEcho().with(syncedWrites.loads...),
		fromGo(c.oneRedis(), "go", goRedislock, redislock.loads),
		fromGo(c.etcd(3), "go", "bin/rivals -keys=own etcd", etcdMutex.loads),
	})
	javaServers := []*server{
		fromJava(c.oneRedis(), "redisson", redisson.loads),
		fromJava(c.secureCluster("ticketd"), "ticketlock", []load{javaMany, javaOneKey}),
		fromJava(c.zooKeeper(), "curator", curator.loads),
	}
	return []part{{recommendedGo, threeNodes, c.rounds, pinned(goServers)}, {recommendedJava, threeNodes, c.rounds, pinned(javaServers)}}
}

// recommendedLine is a line of the tables of the recommended setup and of the ordinary caller.
type recommendedLine struct {
	pairing
	Rival string
}

// recommendedLines all come from one comparison: the last of those that have the most lines.
func (all results) recommendedLines() (most []recommendedLine) {
	for _, records := range all.comparisons() {
		var lines []recommendedLine
		for _, r := range rivals {
			for _, l := range r.loads {
				if p := records.against(key{r.part, l.name, r.target, 0}); p != nil {
					lines = append(lines, recommendedLine{*p, r.title})
				}
			}
		}
		if len(lines) >= len(most) {
			most = lines
		}
	}
	return most
}
