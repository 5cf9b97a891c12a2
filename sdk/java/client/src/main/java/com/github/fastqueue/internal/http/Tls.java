package com.github.fastqueue.internal.http;

import static com.github.fastqueue.internal.Access.ERRORS;

import com.github.fastqueue.internal.ErrorAccess.ErrorKind;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.PrivateKey;
import java.security.cert.Certificate;
import java.security.cert.CertificateException;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.regex.Pattern;
import javax.net.ssl.KeyManager;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManager;
import javax.net.ssl.TrustManagerFactory;

/** Reads the PEM files that the command line and the other libraries take. */
public final class Tls {
  private static final Pattern BLOCK = Pattern.compile("-----BEGIN ([A-Z ]+)-----([^-]+)-----END");
  private static final char[] NO_PASSWORD = {};

  private Tls() {}

  /** Each file can be null. */
  public static SSLContext context(Path caFile, Path certFile) {
    Path reading = caFile;
    try {
      TrustManager[] authorities = caFile == null ? null : authorities(caFile);
      reading = certFile;
      SSLContext context = SSLContext.getInstance("TLS");
      context.init(certFile == null ? null : identity(certFile), authorities, null);
      return context;
    } catch (IOException | GeneralSecurityException | IllegalArgumentException e) {
      throw ERRORS.create(
          ErrorKind.INVALID,
          "certificate",
          "Cannot use " + reading + " as a PEM file: " + e.getMessage());
    }
  }

  private static TrustManager[] authorities(Path file)
      throws IOException, GeneralSecurityException {
    KeyStore store = emptyStore();
    for (Certificate certificate : certificates(file)) {
      store.setCertificateEntry("authority-" + store.size(), certificate);
    }
    var factory = TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    factory.init(store);
    return factory.getTrustManagers();
  }

  private static KeyManager[] identity(Path file) throws IOException, GeneralSecurityException {
    Certificate[] chain = certificates(file).toArray(Certificate[]::new);
    List<byte[]> keys = blocks(file, "PRIVATE KEY");
    if (keys.isEmpty()) {
      throw new IOException(
          "it has no key in PKCS #8. Convert yours with \"openssl pkcs8 -topk8 -nocrypt\".");
    }
    PrivateKey key =
        KeyFactory.getInstance(chain[0].getPublicKey().getAlgorithm())
            .generatePrivate(new PKCS8EncodedKeySpec(keys.get(0)));
    KeyStore store = emptyStore();
    store.setKeyEntry("client", key, NO_PASSWORD, chain);
    var factory = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
    factory.init(store, NO_PASSWORD);
    return factory.getKeyManagers();
  }

  private static List<Certificate> certificates(Path file)
      throws IOException, CertificateException {
    var all = new ArrayList<Certificate>();
    for (byte[] block : blocks(file, "CERTIFICATE")) {
      all.add(
          CertificateFactory.getInstance("X.509")
              .generateCertificate(new ByteArrayInputStream(block)));
    }
    if (all.isEmpty()) {
      throw new IOException("it has no certificate. " + SecretFile.SAVE_AS_UTF_8);
    }
    return all;
  }

  private static List<byte[]> blocks(Path file, String label) throws IOException {
    return BLOCK
        .matcher(SecretFile.read(file))
        .results()
        .filter(block -> block.group(1).equals(label))
        .map(block -> Base64.getMimeDecoder().decode(block.group(2)))
        .toList();
  }

  private static KeyStore emptyStore() throws IOException, GeneralSecurityException {
    KeyStore store = KeyStore.getInstance("PKCS12");
    store.load(null, null);
    return store;
  }
}
