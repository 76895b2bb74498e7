package wallets;

import jakarta.persistence.Embeddable;

@Embeddable
public class Address {
    private long postcode;

    Amounts amounts() {
        return Amounts.inField(() -> postcode, sum -> postcode = sum);
    }
}
