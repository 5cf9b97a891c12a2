package com.github.fastqueue.internal;

import com.github.fastqueue.ChildFailed;
import com.github.fastqueue.ChildResult;
import com.github.fastqueue.FlowFailure;
import com.github.fastqueue.GiveUp;
import com.github.fastqueue.Job;
import com.github.fastqueue.JobCancelled;
import com.github.fastqueue.RetryAfter;
import com.github.fastqueue.RunEnded;
import com.github.fastqueue.SendOptions;
import com.github.fastqueue.SignalTimeout;
import com.github.fastqueue.StepFailed;
import com.github.fastqueue.Stopped;
import com.github.fastqueue.internal.http.OutgoingMessage;
import com.github.fastqueue.internal.run.JobRun;
import java.util.List;
import java.util.Map;

/** Creates the objects that handlers get, and reads the hidden marks of their exceptions. */
public interface JobAccess {
  Job newJob(JobRun run);

  /** Returns options that write into the given maps. */
  SendOptions newSendOptions(Map<String, Object> fields, Map<String, String> attributes);

  <O> ChildResult<O> newChildResult(O value, ChildFailed failure);

  ChildFailed newChildFailed(String name, int index, String id, String reason, String advice);

  StepFailed newStepFailed(String name, String reason);

  SignalTimeout newSignalTimeout(String name);

  Stopped newStopped(String name, String reason, List<ChildResult<?>> results);

  JobCancelled newJobCancelled(String cause);

  RunEnded newRunEnded();

  /** Marks a death that the library has decided, which never causes a rollback. */
  GiveUp fromLibrary(GiveUp death);

  /** Reports whether an error is decided by a GiveUp that the user has thrown. */
  boolean isFromUser(Throwable error);

  /** Reports whether neither a decision nor a deadline is the cause of a failure. */
  boolean isTechnical(FlowFailure failure);

  void setTechnical(FlowFailure failure, boolean isTechnical);

  /** Reports whether a retry has no reason, and so uses no attempt. */
  boolean isSnooze(RetryAfter retry);

  /** Returns what a retry pauses: "queue", "group" or null. */
  String pauseScope(RetryAfter retry);

  /** Records that a job will send a message, perhaps to a set, when its handler returns. */
  void noteFollowUp(Job job, OutgoingMessage message);

  /** Forgets the set that the job of this thread has from ensureSet. */
  void forgetFilling();
}
