package com.github.fastqueue;

/** No signal has come in time. */
public final class SignalTimeout extends FlowFailure {
  SignalTimeout(String name) {
    super(name, "no signal \"" + name + "\" has come in time");
  }
}
