package com.github.fastqueue;

import com.github.fastqueue.internal.JobAccess;
import com.github.fastqueue.internal.http.OutgoingMessage;
import com.github.fastqueue.internal.run.JobRun;
import java.util.List;
import java.util.Map;

/** Lets the internal packages reach the package-private members of what handlers get and throw. */
final class JobBridge implements JobAccess {
  @Override
  public Job newJob(JobRun run) {
    return new Job(run);
  }

  @Override
  public SendOptions newSendOptions(Map<String, Object> fields, Map<String, String> attributes) {
    return new SendOptions(fields, attributes);
  }

  @Override
  public <O> ChildResult<O> newChildResult(O value, ChildFailed failure) {
    return new ChildResult<>(value, failure);
  }

  @Override
  public ChildFailed newChildFailed(
      String name, int index, String id, String reason, String advice) {
    return new ChildFailed(name, index, id, reason, advice);
  }

  @Override
  public StepFailed newStepFailed(String name, String reason) {
    return new StepFailed(name, reason);
  }

  @Override
  public SignalTimeout newSignalTimeout(String name) {
    return new SignalTimeout(name);
  }

  @Override
  public Stopped newStopped(String name, String reason, List<ChildResult<?>> results) {
    return new Stopped(name, reason, results);
  }

  @Override
  public JobCancelled newJobCancelled(String cause) {
    return new JobCancelled(cause);
  }

  @Override
  public RunEnded newRunEnded() {
    return new RunEnded();
  }

  @Override
  public GiveUp fromLibrary(GiveUp death) {
    return death.fromLibrary();
  }

  @Override
  public boolean isFromUser(Throwable error) {
    return GiveUp.isFromUser(error);
  }

  @Override
  public boolean isTechnical(FlowFailure failure) {
    return failure.isTechnical;
  }

  @Override
  public void setTechnical(FlowFailure failure, boolean isTechnical) {
    failure.isTechnical = isTechnical;
  }

  @Override
  public boolean isSnooze(RetryAfter retry) {
    return retry.isSnooze();
  }

  @Override
  public String pauseScope(RetryAfter retry) {
    return retry.pauseScope;
  }

  @Override
  public void noteFollowUp(Job job, OutgoingMessage message) {
    JobSet.noteFollowUp(job, message);
  }

  @Override
  public void forgetFilling() {
    JobSet.forgetFilling();
  }
}
