package com.github.fastqueue.spring;

import java.io.File;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.stream.Stream;
import org.springframework.util.FileSystemUtils;

/** A PostgreSQL server on loopback, in a temporary folder. */
final class Postgres {
  private final Path folder = Files.createTempDirectory("fastqueue-postgres-");
  private final int port = Fixture.freePort();
  private final boolean isRoot = System.getProperty("user.name").equals("root");

  Postgres() throws Exception {
    if (isRoot) { // PostgreSQL does not run as root
      Files.setOwner(
          folder,
          folder.getFileSystem().getUserPrincipalLookupService().lookupPrincipalByName("nobody"));
    }
    run(
        "initdb",
        "-D",
        "data",
        "-U",
        "shop",
        "-A",
        "trust",
        "-E",
        "UTF8",
        "--no-locale",
        "--no-sync");
    run(
        "pg_ctl",
        "start",
        "-D",
        "data",
        "-l",
        "log",
        "-o",
        "-h 127.0.0.1 -p " + port + " -k '' -F");
  }

  String url() {
    return "postgresql://127.0.0.1:" + port + "/postgres?user=shop&sslmode=disable";
  }

  void stop() throws Exception {
    run("pg_ctl", "stop", "-D", "data", "-m", "immediate");
    FileSystemUtils.deleteRecursively(folder);
  }

  private void run(String program, String... arguments) throws Exception {
    var command = new ArrayList<String>(isRoot ? List.of("setpriv", "--reuid=nobody") : List.of());
    File[] debian = new File("/usr/lib/postgresql").listFiles(); // not in the PATH
    command.add(
        Stream.ofNullable(debian)
            .flatMap(Stream::of)
            .sorted(Comparator.reverseOrder())
            .map(version -> new File(version, "bin/" + program))
            .filter(File::exists)
            .findFirst()
            .map(File::getPath)
            .orElse(program));
    command.addAll(List.of(arguments));
    Fixture.output(new ProcessBuilder(command).directory(folder.toFile()));
  }
}
