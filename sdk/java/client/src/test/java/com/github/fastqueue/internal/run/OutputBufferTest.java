package com.github.fastqueue.internal.run;

import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNull;
import static org.junit.jupiter.api.Assertions.assertTrue;

import com.github.fastqueue.internal.run.OutputBuffer.Piece;
import com.github.fastqueue.internal.util.Clock;
import java.util.Random;
import org.junit.jupiter.api.Test;

class OutputBufferTest {
  private final OutputBuffer buffer = new OutputBuffer();

  @Test
  void textStaysUntilItIsConfirmed() {
    double before = Clock.now();
    buffer.add("€1");
    assertNull(buffer.duePiece(before));
    Piece first = buffer.duePiece(Clock.now() + 1);
    buffer.add("2");
    assertEquals(new Piece(0, "€12", 5), buffer.all());
    buffer.finish(first, false);
    assertTrue(buffer.isDue(Clock.now() + 1));
    assertEquals("€12", buffer.all().text());
    buffer.finish(buffer.all(), true);
    buffer.finish(first, true); // results come in any order
    assertNull(buffer.all());
    assertFalse(buffer.isDue(Clock.now() + 60));
    buffer.add("3");
    assertEquals(new Piece(5, "3", 6), buffer.all());
  }

  @Test
  void floodKeepsTheNewestCharactersAndRenewalsKeepTheRate() {
    buffer.add("€".repeat(1_000_000));
    assertEquals(new Piece(3_000_000 - 262_143, "€".repeat(87_381), 3_000_000), buffer.all());
    double now = Clock.now() + 1;
    Piece piece = buffer.duePiece(now);
    assertEquals("€".repeat(21_845), piece.text());
    buffer.finish(piece, true);
    assertFalse(buffer.isDue(now + 0.99));
    assertTrue(buffer.isDue(now + 1));
    assertEquals(piece.end(), buffer.duePiece(now + 1).offset());
  }

  @Test
  void eachPieceIsThePartOfTheOutputAtItsOffset() {
    var random = new Random(1);
    var written = new StringBuilder();
    for (int i = 0; i < 300; i++) {
      String text = (i + ",").repeat(1 + random.nextInt(i % 10 == 0 ? 80_000 : 3_000));
      written.append(text);
      buffer.add(text);
      Piece piece =
          random.nextBoolean() ? buffer.all() : buffer.duePiece(Clock.now() + 10 * (i + 1));
      assertEquals(written.substring((int) piece.offset(), (int) piece.end()), piece.text());
      buffer.finish(piece, random.nextInt(4) == 0);
    }
  }
}
