package kotlin;

/** Stands in for the value of Kotlin's runCatching, which the client knows only by its name. */
public record Result(String text) {
  @Override
  public String toString() {
    return text;
  }
}
