package kafka

// This file lets BATON_ZOOKEEPER choose a release of ZooKeeper that no Kafka comes with. Brokers keep their own client for it.

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
)

// Only ZooKeeper's own two jars are replaced. Its libraries and its logging are those of DefaultVersion.
const zooKeeperPOM = `<project xmlns="http://maven.apache.org/POM/4.0.0">
  <modelVersion>4.0.0</modelVersion>
  <groupId>baton.e2e</groupId>
  <artifactId>zookeeper-jars</artifactId>
  <version>%[1]s</version>
  <dependencies>
    <dependency>
      <groupId>org.apache.zookeeper</groupId><artifactId>zookeeper</artifactId><version>%[1]s</version>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
    <dependency>
      <groupId>org.apache.zookeeper</groupId><artifactId>zookeeper-jute</artifactId><version>%[1]s</version>
      <exclusions><exclusion><groupId>*</groupId><artifactId>*</artifactId></exclusion></exclusions>
    </dependency>
  </dependencies>
</project>
`

func selectedZooKeeper() string { return os.Getenv("BATON_ZOOKEEPER") }

// fetchZooKeeper returns the class path of the selected ZooKeeper, or else of the one that this Kafka comes with.
func fetchZooKeeper(ctx context.Context, kafkaVersion string) (string, error) {
	version := selectedZooKeeper()
	if version == "" {
		return Fetch(ctx, kafkaVersion)
	}
	if !versionPattern.MatchString(version) {
		return "", fmt.Errorf("BATON_ZOOKEEPER is %q; expected three numbers, such as 3.9.4", version)
	}
	own, err := FetchPOM(ctx, filepath.Join("zookeeper", version), fmt.Appendf(nil, zooKeeperPOM, version), "zookeeper-"+version+".jar")
	if err != nil {
		return "", err
	}
	others, err := Fetch(ctx, DefaultVersion)
	return own + string(filepath.ListSeparator) + others, err
}

// checkRelease fails unless the server runs the selected release. Kafka's ZooKeeper is in its class path, too.
func (s *ZooKeeperServer) checkRelease() error {
	version := selectedZooKeeper()
	if version == "" {
		return nil
	}
	if named, err := s.LogContains("zookeeper.version=" + version + "-"); named || err != nil {
		return err
	}
	return fmt.Errorf("BATON_ZOOKEEPER is %s, but %s does not name that release", version, s.LogPath())
}
