package com.github.fastqueue.internal.http;

import static com.github.fastqueue.Support.assertFails;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16;
import static java.nio.charset.StandardCharsets.UTF_16LE;
import static org.junit.jupiter.api.Assertions.assertEquals;
import static org.junit.jupiter.api.Assertions.assertFalse;
import static org.junit.jupiter.api.Assertions.assertNotNull;

import com.github.fastqueue.FastQueueException.Invalid;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyStore;
import java.util.Base64;
import java.util.List;
import javax.net.ssl.TrustManagerFactory;
import javax.net.ssl.X509TrustManager;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A file with a key or certificate works as people save it, or its error names the cause. */
class SecretFileTest {
  private Path file;

  @BeforeEach
  void name(@TempDir Path folder) {
    file = folder.resolve("file");
  }

  @Test
  void keyInUtf8Works() throws Exception {
    for (String text : List.of("secret", "secret\r\n", "\uFEFFsecret\n\n")) {
      Files.writeString(file, text);
      assertEquals("Bearer secret", authorization());
    }
  }

  @Test
  void certificateWithAnyLayoutOrCommentWorks() throws Exception {
    String pem = certificate();
    for (String text :
        List.of("\uFEFF" + pem, pem.replace("\n", "\r\n"), pem.indent(4), pem + pem)) {
      assertNotNull(Tls.context(Files.writeString(file, text), null));
    }
    assertNotNull(Tls.context(Files.writeString(file, "# Zürich\n" + pem, ISO_8859_1), null));
  }

  @Test
  void utf16IsNamed() throws Exception {
    String[] parts = {file.toString(), "as UTF-8, and not as UTF-16"};
    for (var encoding : List.of(UTF_16, UTF_16LE)) {
      Files.writeString(file, "secret\r\n", encoding);
      String message = assertFails(Invalid.class, this::authorization, parts).getMessage();
      assertFalse(message.replace("\0", "").contains("secret"));
      Files.writeString(file, certificate(), encoding);
      assertFails(Invalid.class, () -> Tls.context(file, null), parts);
      assertFails(Invalid.class, () -> Tls.context(null, file), parts);
    }
  }

  @Test
  void fileThatFitsNoArrayIsRefused() throws Exception {
    try (var sparse = new RandomAccessFile(file.toFile(), "rw")) {
      sparse.setLength(4L << 30);
    }
    String[] parts = {file.toString(), "larger than 1 MiB", "the right file"};
    assertFails(Invalid.class, this::authorization, parts);
    assertFails(Invalid.class, () -> Tls.context(file, null), parts);
    assertFails(Invalid.class, () -> Tls.context(null, file), parts);
  }

  private String authorization() {
    return new Credential(null, file).authorization();
  }

  /** Returns one of the JVM's authorities, without a last line end. */
  private static String certificate() throws Exception {
    var factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    factory.init((KeyStore) null);
    var authorities = (X509TrustManager) factory.getTrustManagers()[0];
    byte[] encoded = authorities.getAcceptedIssuers()[0].getEncoded();
    String lines = Base64.getMimeEncoder(64, new byte[] {'\n'}).encodeToString(encoded);
    return "-----BEGIN CERTIFICATE-----\n" + lines + "\n-----END CERTIFICATE-----";
  }
}
