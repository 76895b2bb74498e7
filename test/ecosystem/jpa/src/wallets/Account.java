package wallets;

import jakarta.persistence.CascadeType;
import jakarta.persistence.Entity;
import jakarta.persistence.Inheritance;
import jakarta.persistence.InheritanceType;
import jakarta.persistence.OneToMany;
import java.util.ArrayList;
import java.util.List;

/** A wallet without a version, so only its lock protects it. */
@Entity
@Inheritance(strategy = InheritanceType.JOINED)
public class Account extends Wallet {
    @OneToMany(mappedBy = "account", cascade = CascadeType.ALL, orphanRemoval = true)
    private List<Line> lines = new ArrayList<>();

    @Override
    protected List<Line> lines() {
        return lines;
    }
}
