import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.PrintStream;
import java.nio.charset.StandardCharsets;

/** The loop of a program that answers each line of its input with one line. */
final class Questions {
    private Questions() {}

    interface Answerer {
        String answer(String line) throws Exception;
    }

    /** Prints each answer after ok, and an exception after FAIL. */
    static void serve(Answerer answerer) throws IOException {
        serveLines(line -> "ok " + answerer.answer(line));
    }

    /** The same for answers that begin with ok or FAIL themselves. */
    static void serveLines(Answerer answerer) throws IOException {
        PrintStream out = new PrintStream(System.out, true, StandardCharsets.UTF_8);
        BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
        for (String line = in.readLine(); line != null; line = in.readLine()) {
            try {
                out.println(answerer.answer(line));
            } catch (Throwable e) {
                out.println("FAIL " + String.valueOf(e).replaceAll("[\r\n]+", " "));
            }
        }
    }
}
