package ticketlock;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.List;

/** What a folder that {@code ticketd certs} has made offers to a client. A component is null if its file is absent. */
record SecretsFolder(Path caFile, Path secretFile, List<Address> addresses) {
    static final SecretsFolder NONE = new SecretsFolder(null, null, null);

    /** Errors begin with source, the method or variable that names the folder. */
    static SecretsFolder read(String source, Path folder) {
        try {
            return lookInto(folder);
        } catch (IllegalArgumentException e) {
            throw new IllegalArgumentException(source + ": " + e.getMessage(), e);
        } catch (IOException e) {
            throw new IllegalArgumentException(source + ": cannot read the secrets folder " + folder + ": " + e, e);
        }
    }

    private static SecretsFolder lookInto(Path folder) throws IOException {
        if (ifPresent(folder) == null) {
            throw new IllegalArgumentException("the secrets folder " + folder + " does not exist");
        }
        if (!Files.isDirectory(folder)) {
            throw new IllegalArgumentException(folder + " is not a folder");
        }
        Path addresses = ifPresent(folder.resolve("addresses"));
        SecretsFolder found = new SecretsFolder(ifPresent(folder.resolve("ca.crt")), ifPresent(folder.resolve("client-secret")),
                addresses == null ? null : readAddresses(addresses));
        if (found.equals(NONE)) {
            throw new IllegalArgumentException("the secrets folder " + folder + " has none of ca.crt, client-secret and addresses:"
                    + " name the folder \"clients\" that \"ticketd certs\" made");
        }
        return found;
    }

    private static List<Address> readAddresses(Path file) throws IOException {
        String text = new String(Credentials.read(file).getBytes(ISO_8859_1), UTF_8);
        return Address.parseList(file.toString(), text.replaceAll("#[^\r\n]*", ""));
    }

    /** Returns null only for a file that is surely absent. To pass over a broken link or a lack of rights would turn TLS off. */
    private static Path ifPresent(Path file) throws IOException {
        try {
            Files.readAttributes(file, BasicFileAttributes.class, LinkOption.NOFOLLOW_LINKS);
            return file;
        } catch (NoSuchFileException e) {
            return null;
        }
    }
}
