//go:build system

package deploy

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/fastqueue/fastqueue/systemtest/harness"
)

// uploadTwice calls the outbox of the guide. The primary key rolls back its second transaction.
const uploadTwice = `package shop;

@org.springframework.stereotype.Component
record UploadTwice(Uploads uploads) implements org.springframework.boot.CommandLineRunner {
  public void run(String... paths) {
    for (String path : paths) {
      try {
        uploads.save(new Images.Image(path, 1));
      } catch (org.springframework.dao.DuplicateKeyException e) {
        System.out.println("rolled back");
      }
    }
  }
}`

// readersTests adds what readers of the guide write next: a slice test without FastQueue, a unit
// test that needs the application's mapper, and a test of the outbox.
const readersTests = `// src/test/java/shop/SliceTest.java
package shop;

import static org.junit.jupiter.api.Assertions.*;

import com.fasterxml.jackson.annotation.JsonProperty;
import com.github.fastqueue.*;
import com.github.fastqueue.spring.FastQueueOutbox;
import java.time.Duration;
import org.junit.jupiter.api.Test;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.jdbc.core.JdbcTemplate;
import org.springframework.transaction.support.TransactionTemplate;
import shop.Images.*;

@org.springframework.boot.test.autoconfigure.json.JsonTest
class SliceTest {
  @Test
  void starts() {}
}

class MapperTest extends ImagesUnitTest {
  record Order(@JsonProperty("order_id") int id) {}

  @Test
  void readsAnnotations(@Autowired FastQueue client) {
    var entry = client.queue("orders", Order.class).entry(new Order(7), o -> {});
    assertEquals("{\"order_id\":7}", entry.get("MessageBody"));
  }
}

class OutboxTest extends ImagesTest {
  @Autowired JobQueue<Image, Thumbnail> resize;
  @Autowired FastQueueOutbox outbox;

  @Test
  void arrives(@Autowired TransactionTemplate transaction, @Autowired JdbcTemplate jdbc) {
    String key = transaction.execute(status -> outbox.send(resize, new Image("c.png", 1)));
    org.awaitility.Awaitility.await().atMost(Duration.ofMinutes(1))
        .until(() -> jdbc.queryForList("SELECT id FROM fastqueue_outbox").isEmpty());
    var job = resize.jobByKey(key, null, true);
    assertEquals(new Thumbnail("small-c.png"), job.result(Duration.ofMinutes(1)));
  }
}`

// TestSystemSpringGuide installs the jars of a release, and runs the first job of the README and the project of docs/java.md
// outside the checkout.
func TestSystemSpringGuide(t *testing.T) {
	t.Parallel()
	dist, maven := t.TempDir(), mavenWithoutFastQueue(t)
	inDirectory(t, "../..").run(fmt.Sprintf("%s\nscripts/release_java.sh %q", maven, dist))
	inDirectory(t, dist).prints(maven+"\n"+installGuide(t, "Java")+`
		for jar in *-sources.jar *-javadoc.jar; do jar --list --file "$jar"; done | grep --only-matching 'com/github/.*'`,
		"com/github/fastqueue/Job.java", "com/github/fastqueue/spring/FastQueueListener.java",
		"com/github/fastqueue/Job.html", "com/github/fastqueue/spring/FastQueueListener.html")

	pom := codeOf(t, "docs/java.md", "xml")[0]
	t.Run("JPA", func(t *testing.T) { runSpringGuide(t, maven, pom, "data-jpa") })
	t.Run("JDBC", func(t *testing.T) { runSpringGuide(t, maven, pom, "jdbc") })
}

// mavenWithoutFastQueue returns a command that gives Maven a repository of its own. That shares the user's downloads, but no
// installed version of FastQueue.
func mavenWithoutFastQueue(t *testing.T) string {
	t.Helper()
	repository := t.TempDir()
	inDirectory(t, repository).run(`shopt -s nullglob
		from=$HOME/.m2/repository
		for own in com github fastqueue; do
			for folder in "$from"/*; do [[ $folder == "$from/$own" ]] || ln -s "$folder" .; done
			mkdir $own && cd $own && from+=/$own
		done`)
	return fmt.Sprintf("export MAVEN_OPTS='-XX:TieredStopAtLevel=1 -Dmaven.repo.local=%s'", repository)
}

func codeOf(t *testing.T, path, language string) (texts []string) {
	t.Helper()
	for _, block := range harness.BlocksOf(t, path) {
		if block.Language == language {
			texts = append(texts, block.Text)
		}
	}
	if len(texts) == 0 {
		t.Fatalf("%s has no block of %s", path, language)
	}
	return texts
}

// mavenProject creates a project in a new directory. The first line of each source is a comment with its path.
func mavenProject(t *testing.T, pom string, sources ...string) string {
	t.Helper()
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, "pom.xml"), []byte(pom), 0o644))
	for _, source := range sources {
		comment, _, _ := strings.Cut(source, "\n")
		path := filepath.Join(dir, strings.TrimPrefix(comment, "// "))
		must(t, os.MkdirAll(filepath.Dir(path), 0o755))
		must(t, os.WriteFile(path, []byte(source), 0o644))
	}
	return dir
}

func runSpringGuide(t *testing.T, maven, pom, database string) {
	r, db := harness.NewReader(t), harness.StartPostgres(t)
	env := append(r.Env,
		"SPRING_DATASOURCE_URL=jdbc:postgresql://"+db.Address+"/postgres",
		"SPRING_DATASOURCE_USERNAME=shop", "SPRING_DATASOURCE_PASSWORD="+harness.PostgresPassword)
	in := func(dir string) terminal {
		return terminal{t: t, enter: append([]string{"env", "--chdir", dir}, env...), before: maven}
	}

	// This project has no library that is optional for the starter.
	first := mavenProject(t, pom, "// src/main/java/first/First.java\n"+codeOf(t, "docs/first-job.md", "java")[0])
	in(first).prints("mvn --batch-mode --quiet spring-boot:run", "Hello, Ada!")

	db.CreateOutbox()
	db.Exec("CREATE TABLE images (path text PRIMARY KEY)")
	const dependency = "<dependency><groupId>org.%s</groupId><artifactId>%s</artifactId></dependency>"
	pom = strings.Replace(pom, "</dependencies>", fmt.Sprintf(dependency, "postgresql", "postgresql")+
		fmt.Sprintf(dependency, "springframework.boot", "spring-boot-starter-"+database)+
		fmt.Sprintf(dependency, "springframework.boot", "spring-boot-starter-test")+"</dependencies>", 1)
	sources := slices.DeleteFunc(codeOf(t, "docs/java.md", "java"), func(source string) bool {
		return !strings.HasPrefix(source, "// src/") // GuideTest.java runs the programs without Spring
	})
	sources = append(sources, readersTests,
		harness.ReadText(t, "testdata/spring/Invoices.java"), harness.ReadText(t, "testdata/spring/Logs.java"),
		"// src/main/java/shop/UploadTwice.java\n"+uploadTwice)
	dir := mavenProject(t, pom, sources...)
	shop := in(dir)
	out := shop.run("mvn --batch-mode package spring-boot:repackage")
	if !strings.Contains(out, "Tests run: 7, Failures: 0, Errors: 0, Skipped: 0\n") {
		t.Errorf("Maven has not run all tests of the guide:\n%s", harness.Tail(out, 4000))
	}
	if queues := shop.run("fastqueue queue list"); strings.Contains(queues, "resize") {
		t.Errorf("the tests of the guide have used the application's cluster:\n%s", queues)
	}

	app := harness.StartProcess(t, "shop", "java", env, []string{"-XX:TieredStopAtLevel=1", "-jar", shop.run("echo $PWD/target/*.jar"), "b.png", "b.png"})
	app.Says("rolled back")
	shop.prints(codeOf(t, "docs/java.md", "sh")[0], codeOf(t, "docs/java.md", "text")[0])
	shop.prints(`fastqueue wait shop.invoice "$(fastqueue send shop.invoice '"17"')"`, `"invoice-17"`)
	shop.run("fastqueue queue update resize --max-attempts 8")
	shop.prints(codeOf(t, "docs/java.md", "sh")[1], "update queue resize: max_attempts: 8 -> 5")
	shop.run("fastqueue queue update resize --max-attempts 9")
	shop.prints(codeOf(t, "docs/java.md", "sh")[2], "update queue resize", "  max_attempts: 9 -> 5")
	shop.prints(codeOf(t, "docs/java.md", "sh")[3], "resize: checked 0 of 0 jobs that have begun, and 0 failed.",
		"The check has passed.")
	shop.run("fastqueue schedule run reports")
	app.Says("the nightly report")

	key := db.Exec("SELECT string_agg(id::text, ',') FROM fastqueue_outbox")
	if strings.Contains(key, ",") {
		t.Fatalf("the outbox has the rows %s, but one transaction was rolled back", key)
	}
	shop.prints(fmt.Sprintf("fastqueue relay --postgres %q --once\nfastqueue wait resize --ended --key %s", db.URL(), key), `{"path":"small-b.png"}`)

	app.MustSignal(syscall.SIGTERM)
	_, err := app.Wait(t.Context())
	must(t, err)
	if strings.Contains(app.Output(), "ERROR") {
		t.Errorf("the application has logged an error:\n%s", app.Output())
	}
}
