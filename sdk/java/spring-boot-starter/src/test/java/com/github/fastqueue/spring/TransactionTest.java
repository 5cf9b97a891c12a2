package com.github.fastqueue.spring;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.github.fastqueue.Job;
import com.github.fastqueue.JobStatus;
import java.io.EOFException;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.Semaphore;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Function;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;
import org.springframework.beans.factory.annotation.Autowired;
import org.springframework.transaction.TransactionDefinition;
import org.springframework.transaction.annotation.EnableTransactionManagement;
import org.springframework.transaction.annotation.Transactional;
import org.springframework.transaction.support.AbstractPlatformTransactionManager;
import org.springframework.transaction.support.DefaultTransactionStatus;
import org.springframework.transaction.support.TransactionSynchronizationManager;
import org.springframework.transaction.support.TransactionTemplate;

/** Listeners run through their proxies, and a job never disagrees with its transaction. */
class TransactionTest extends Fixture {
  /** Records how transactions end. OutboxTest has a real database. */
  static class Manager extends AbstractPlatformTransactionManager {
    final List<String> ends = new CopyOnWriteArrayList<>();

    @Override
    protected Object doGetTransaction() {
      return new Object();
    }

    @Override
    protected void doBegin(Object transaction, TransactionDefinition definition) {}

    @Override
    protected void doCommit(DefaultTransactionStatus status) {
      ends.add("commit");
    }

    @Override
    protected void doRollback(DefaultTransactionStatus status) {
      ends.add("rollback");
    }
  }

  @EnableTransactionManagement(proxyTargetClass = true)
  static class Subclasses {}

  @EnableTransactionManagement
  static class Interfaces {}

  static class Writer {
    @Transactional(rollbackFor = Exception.class)
    @FastQueueListener(queue = "${q}")
    boolean write(String what, Job job) throws IOException {
      if (what.equals("fail")) {
        throw new IOException("no disk");
      } else if (what.equals("step")) {
        job.step("save", () -> {});
      }
      return TransactionSynchronizationManager.isActualTransactionActive();
    }
  }

  @Test
  void listenerCommitsOrRollsBackAndRejectsSteps() {
    var manager = start(Subclasses.class, Manager.class, Writer.class).getBean(Manager.class);
    assertThat(run("\"good\"")).isEqualTo("true");
    assertThat(reasonOfDeath(queue.send("\"fail\""))).startsWith("IOException: no disk");
    assertThat(reasonOfDeath(queue.send("\"step\"")))
        .startsWith("invalid_step: ")
        .contains("Move @Transactional");
    assertThat(manager.ends).containsExactly("commit", "rollback", "rollback");
  }

  static class Steps {
    @Autowired Manager manager;

    @FastQueueListener(queue = "${q}")
    List<String> run(Job job) {
      job.step("one", () -> new TransactionTemplate(manager).execute(status -> 1));
      job.step("two", () -> new TransactionTemplate(manager).execute(status -> 2));
      return manager.ends;
    }
  }

  @Test
  void stepsHaveTheirOwnTransactions() {
    start(Manager.class, Steps.class);
    assertThat(run("0")).isEqualTo("[\"commit\",\"commit\"]");
  }

  static class Bookings {
    static final Semaphore BEGAN = new Semaphore(0);

    @Transactional
    void book(boolean catches) throws InterruptedException {
      BEGAN.release();
      try {
        Thread.sleep(600_000);
      } catch (InterruptedException e) {
        if (!catches) {
          throw e;
        }
        Thread.currentThread().interrupt();
      }
    }

    @Transactional
    void cleanUp() {}
  }

  static class Booker {
    @Autowired Bookings bookings;

    @FastQueueListener(queue = "${q}")
    void run(boolean catches, Job job) {
      try {
        job.step("book", () -> bookings.book(catches));
      } finally {
        bookings.cleanUp();
      }
    }
  }

  @ParameterizedTest
  @ValueSource(strings = {"true", "false"})
  void interruptRollsBackOnlyTheOpenTransaction(String catches) throws Exception {
    set("fastqueue.listeners.drain-time=100ms");
    var context = start(Subclasses.class, Manager.class, Bookings.class, Booker.class);
    var job = queue.send(catches);
    Bookings.BEGAN.acquire();
    context.stop();
    assertThat(job.status().state()).isEqualTo(JobStatus.State.READY);
    assertThat(context.getBean(Manager.class).ends).containsExactly("rollback", "commit");
  }

  /** Like a JDBC driver, it ignores the interrupt. */
  static class SlowManager extends Manager {
    @Override
    protected void doCommit(DefaultTransactionStatus status) {
      while (!Thread.currentThread().isInterrupted()) {
        LockSupport.park();
      }
      super.doCommit(status);
    }
  }

  static class Hurried {
    @Transactional
    @FastQueueListener(queue = "${q}", timeLimit = "1s")
    int run() {
      return 1;
    }
  }

  static class HurriedCaller {
    @Autowired Bookings bookings;

    @FastQueueListener(queue = "${q}", timeLimit = "1s")
    void run() {
      bookings.cleanUp();
    }
  }

  @Test
  void interruptDuringTheCommitOfAListenerDoesNotRepeatIt() {
    start(Subclasses.class, SlowManager.class, Hurried.class);
    assertThat(run("0")).isEqualTo("1");
  }

  @Test
  void interruptDuringAnotherCommitStillEndsTheJob() {
    start(Subclasses.class, SlowManager.class, Bookings.class, HurriedCaller.class);
    assertThat(reasonOfDeath(queue.send("0"))).startsWith("time_limit");
  }

  static class ImageFunction implements Function<Image, Boolean> {
    @Override
    @Transactional
    @FastQueueListener(queue = "${q}")
    public Boolean apply(Image image) {
      return image.width() == 3 && TransactionSynchronizationManager.isActualTransactionActive();
    }
  }

  @ParameterizedTest
  @ValueSource(classes = {Interfaces.class, Subclasses.class})
  void genericInterfaceWithEitherProxy(Class<?> proxies) {
    start(proxies, Manager.class, ImageFunction.class);
    assertThat(run("{\"path\":\"a\",\"width\":3}")).isEqualTo("true");
  }

  @Transactional
  static class IsFinal {
    @FastQueueListener(queue = "${q}")
    public final void run() {}
  }

  @Transactional
  static class IsPrivate {
    public void other() {
      run();
    }

    @FastQueueListener(queue = "${q}")
    private void run() {}
  }

  static class IsStatic {
    @Transactional
    @FastQueueListener(queue = "${q}")
    static void run() {}

    public void other() {}
  }

  @Test
  void methodsThatWouldBypassTheProxy() {
    Map.of(
            IsFinal.class,
            "remove final",
            IsPrivate.class,
            "Switch its visibility",
            IsStatic.class,
            "remove static")
        .forEach((type, problem) ->
            assertThat(startFails(Subclasses.class, Manager.class, type))
                .contains(".run is not valid", problem));
  }

  /** Throws a checked exception without declaring it, as Kotlin and Lombok do. */
  @SuppressWarnings("unchecked")
  private static <E extends Exception> void sneak(Exception error) throws E {
    throw (E) error;
  }

  static class Thrower {
    @Transactional(noRollbackFor = EOFException.class)
    @FastQueueListener(queue = "${q}", text = true)
    void run(String what) throws InterruptedException {
      if (what.equals("declared")) {
        throw new InterruptedException(what);
      }
      sneak(what.equals("exempt") ? new EOFException(what) : new IOException(what));
    }
  }

  @ParameterizedTest
  @CsvSource({"declared, rollback", "undeclared, rollback", "exempt, commit"})
  void checkedExceptionOfAListenerRollsBack(String what, String end) {
    var manager = start(Subclasses.class, Manager.class, Thrower.class).getBean(Manager.class);
    assertThat(reasonOfDeath(queue.send(what))).contains("Exception: " + what);
    assertThat(manager.ends).containsExactly(end);
  }

  @Transactional
  static class Ledger {
    void undeclared() {
      sneak(new IOException("no disk"));
    }

    void declared() throws IOException {
      throw new IOException("no disk");
    }
  }

  static class Caller {
    @Autowired Ledger ledger;
    @Autowired Manager manager;

    @FastQueueListener(queue = "${q}", text = true)
    void run(String what, Job job) throws IOException {
      switch (what) {
        case "declared" -> ledger.declared();
        case "undeclared" -> ledger.undeclared();
        case "thread" -> CompletableFuture.runAsync(() -> job.step("s", ledger::undeclared)).join();
        case "open" -> manager.getTransaction(null);
        case "open in step" -> job.step("s", () -> manager.getTransaction(null));
        default -> {
          manager.getTransaction(null);
          throw new IOException("no disk");
        }
      }
    }
  }

  @ParameterizedTest
  @CsvSource({
    "declared, no disk, commit",
    "undeclared, no disk, rollback",
    "thread, no disk, rollback",
    "open, neither committed nor rolled back, rollback",
    "open in step, neither committed nor rolled back, rollback",
    "open and throw, no disk, rollback"
  })
  void transactionWithinAJob(String what, String reason, String end) {
    var context = start(Subclasses.class, Manager.class, Ledger.class, Caller.class);
    assertThat(reasonOfDeath(queue.send(what))).contains(reason);
    assertThat(context.getBean(Manager.class).ends).containsExactly(end);
  }

  @Test
  void codeOutsideJobsKeepsSpringsRules() {
    var context = start(Subclasses.class, Manager.class, Ledger.class, Caller.class);
    assertThatThrownBy(context.getBean(Ledger.class)::undeclared)
        .hasStackTraceContaining("no disk");
    assertThat(context.getBean(Manager.class).ends).containsExactly("commit");
  }
}
