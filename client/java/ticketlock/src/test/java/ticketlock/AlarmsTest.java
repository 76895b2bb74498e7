package ticketlock;

import static org.junit.jupiter.api.Assertions.assertEquals;

import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.TreeMap;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class AlarmsTest {
    @Test
    void alarmsRingInTheOrderOfASortedList() {
        Random random = new Random(1);
        Alarms alarms = new Alarms(time -> { });
        List<Integer> rung = new ArrayList<>();
        List<Alarms.Alarm> all = IntStream.range(0, 100).mapToObj(i -> alarms.new Alarm(() -> rung.add(i))).toList();
        Map<Integer, Long> model = new TreeMap<>();
        for (long now = 0; now < 10_000; now++) {
            int i = random.nextInt(all.size());
            if (random.nextInt(4) == 0) {
                all.get(i).cancel();
                model.remove(i);
            } else {
                model.put(i, now + random.nextInt(200));
                all.get(i).set(model.get(i));
            }
            if (now % 20 == 0) {
                long time = now;
                List<Integer> due = model.keySet().stream().filter(k -> model.get(k) <= time)
                        .sorted(Comparator.comparing(model::get)).toList();
                due.forEach(model::remove);
                rung.clear();
                assertEquals(model.values().stream().min(Long::compare).orElse(Long.MAX_VALUE), alarms.ringDue(now));
                assertEquals(due, rung);
            }
        }
    }
}
