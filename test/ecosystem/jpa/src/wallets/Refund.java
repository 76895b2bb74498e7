package wallets;

import jakarta.persistence.CascadeType;
import jakarta.persistence.Entity;
import jakarta.persistence.OneToMany;
import jakarta.persistence.Version;
import java.util.ArrayList;
import java.util.List;

/** A wallet with a version, which a program may change without its lock. */
@Entity
public class Refund extends Wallet {
    @Version
    private long version;
    @OneToMany(mappedBy = "refund", cascade = CascadeType.ALL, orphanRemoval = true)
    private List<Line> lines = new ArrayList<>();

    @Override
    protected List<Line> lines() {
        return lines;
    }
}
