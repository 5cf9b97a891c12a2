import java.io.IOException;
import java.io.RandomAccessFile;
import java.io.UncheckedIOException;
import java.nio.MappedByteBuffer;
import java.nio.channels.FileChannel.MapMode;

/** The number of jobs, and the file in which each job marks that it has run. See measure.py. */
final class Numbers {
  static final int JOBS = Integer.parseInt(System.getenv("JOBS"));

  private static final MappedByteBuffer RAN = map();

  private Numbers() {}

  static void mark(int number) {
    RAN.put(number, (byte) 1);
  }

  private static MappedByteBuffer map() {
    try (var file = new RandomAccessFile("ran", "rw")) {
      return file.getChannel().map(MapMode.READ_WRITE, 0, JOBS);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
