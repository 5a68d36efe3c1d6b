import java.io.ByteArrayInputStream;
import java.io.OutputStream;
import java.lang.reflect.Constructor;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyFactory;
import java.security.KeyStore;
import java.security.cert.Certificate;
import java.security.cert.CertificateFactory;
import java.security.spec.PKCS8EncodedKeySpec;
import java.util.ArrayList;
import java.util.Collections;
import java.util.HashMap;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import org.apache.kafka.common.config.AbstractConfig;
import org.apache.kafka.common.config.ConfigDef;
import org.apache.kafka.common.security.ssl.SslFactory;

/**
 * Makes key stores and trust stores, and opens them as a broker does.
 *
 *   make FILE TYPE PASSWORD KEYPASSWORD ENTRY…   ok. An entry is a certificate, or ALGORITHM/KEY/CERTIFICATE/CERTIFICATE…; all bytes in hex
 *   open KEY=VALUE…                              ok valid, or ok invalid: REASON. A key store needs a key, and a trust store a certificate: without
 *                                                them, a broker starts and rejects all connections
 */
public final class Stores {
    private static final HexFormat HEX = HexFormat.of();

    private Stores() {}

    public static void main(String[] args) throws Exception {
        Questions.serve(line -> line.startsWith("make ") ? make(line.split(" ")) : open(line.split(" ")));
    }

    private static String make(String[] words) throws Exception {
        KeyStore store = KeyStore.getInstance(words[2]);
        store.load(null, null);
        for (int i = 5; i < words.length; i++) {
            String[] parts = words[i].split("/");
            if (parts.length == 1) {
                store.setCertificateEntry("trusted" + i, certificate(parts[0]));
                continue;
            }
            List<Certificate> chain = new ArrayList<>();
            for (int c = 2; c < parts.length; c++) {
                chain.add(certificate(parts[c]));
            }
            store.setKeyEntry("key" + i, KeyFactory.getInstance(parts[0]).generatePrivate(new PKCS8EncodedKeySpec(HEX.parseHex(parts[1]))),
                words[4].toCharArray(), chain.toArray(new Certificate[0]));
        }
        try (OutputStream file = Files.newOutputStream(Path.of(words[1]))) {
            store.store(file, words[3].toCharArray());
        }
        return "";
    }

    private static boolean hasKey(KeyStore store) throws Exception {
        for (String alias : Collections.list(store.aliases())) {
            if (store.isKeyEntry(alias)) {
                return true;
            }
        }
        return false;
    }

    private static Certificate certificate(String hex) throws Exception {
        return CertificateFactory.getInstance("X.509").generateCertificate(new ByteArrayInputStream(HEX.parseHex(hex)));
    }

    private static String open(String[] words) {
        Map<String, Object> given = new HashMap<>();
        for (int i = 1; i < words.length; i++) {
            int at = words[i].indexOf('=');
            given.put(words[i].substring(0, at), words[i].substring(at + 1));
        }
        try {
            Map<String, ?> settings = new AbstractConfig(new ConfigDef().withClientSslSupport(), given).values();
            for (Constructor<?> c : SslFactory.class.getConstructors()) {
                if (c.getParameterCount() == 3) { // the class of the first parameter has another name in later releases
                    Object server = c.getParameterTypes()[0].getMethod("valueOf", String.class).invoke(null, "SERVER");
                    try (SslFactory factory = (SslFactory) c.newInstance(server, null, false)) {
                        factory.configure(settings);
                        KeyStore keys = factory.sslEngineFactory().keystore();
                        KeyStore trusted = factory.sslEngineFactory().truststore();
                        if (!hasKey(keys)) {
                            return "invalid: no key";
                        }
                        return trusted != null && trusted.size() == 0 ? "invalid: no certificates" : "valid";
                    }
                }
            }
            throw new IllegalStateException("SslFactory has another constructor");
        } catch (Exception e) {
            Throwable cause = e;
            while (cause.getCause() != null) {
                cause = cause.getCause();
            }
            return "invalid: " + String.valueOf(cause).replace('\n', ' ').replace('\r', ' ');
        }
    }
}
