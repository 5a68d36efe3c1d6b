import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.URIParameter;
import java.util.HexFormat;
import java.util.TreeMap;
import javax.security.auth.login.AppConfigurationEntry;
import javax.security.auth.login.Configuration;

/**
 * Reads JAAS files with Java's own parser. A line has the content of a file and names of contexts, in hex. The answer has a word for each context: a dash
 * if there is none, otherwise its login modules as text in hex. It is invalid and the reason if the file is.
 */
public final class JaasFiles {
    private static final HexFormat HEX = HexFormat.of();

    private JaasFiles() {}

    public static void main(String[] args) throws Exception {
        Path file = Files.createTempFile("jaas", ".conf");
        file.toFile().deleteOnExit();
        Questions.serveLines(line -> answer(file, line.split(" ")));
    }

    private static String answer(Path file, String[] words) {
        try {
            Files.write(file, HEX.parseHex(words[0].substring(1)));
            Configuration jaas = Configuration.getInstance("JavaLoginConfig", new URIParameter(file.toUri()));
            StringBuilder answer = new StringBuilder("ok");
            for (int i = 1; i < words.length; i++) {
                AppConfigurationEntry[] modules = jaas.getAppConfigurationEntry(new String(HEX.parseHex(words[i]), StandardCharsets.UTF_8));
                answer.append(' ').append(modules == null ? "-" : "=" + HEX.formatHex(describe(modules).getBytes(StandardCharsets.UTF_8)));
            }
            return answer.toString();
        } catch (Exception e) {
            Throwable cause = e;
            while (cause.getCause() != null) {
                cause = cause.getCause();
            }
            return "ok invalid: " + String.valueOf(cause).replace('\n', ' ').replace('\r', ' ');
        }
    }

    private static String describe(AppConfigurationEntry[] modules) {
        StringBuilder text = new StringBuilder();
        for (AppConfigurationEntry m : modules) {
            text.append(m.getLoginModuleName()).append('\n').append(m.getControlFlag().toString().replace("LoginModuleControlFlag: ", "")).append('\n');
            new TreeMap<String, Object>(m.getOptions()).forEach((name, value) -> text.append(name).append('=').append(value).append('\n'));
        }
        return text.toString();
    }
}
