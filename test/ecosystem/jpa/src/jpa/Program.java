package jpa;

import java.util.List;

/** One request to an application. It ends at its first exception. The wallets are those that exist before it. */
record Program(long seed, boolean openInView, List<Key> wallets, List<Step> steps) {
    @Override
    public String toString() {
        StringBuilder text = new StringBuilder("// seed " + seed + ", open-in-view " + (openInView ? "on" : "off")
                + "; every part of " + wallets + " begins with the amounts 1 and 2\n");
        steps.forEach(step -> step.print(text, ""));
        return text.toString();
    }
}
