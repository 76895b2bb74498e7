package starter;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.util.List;
import org.junit.jupiter.api.Test;
import ticketlock.FencedOffException;
import ticketlock.shedlock.JobLock;

/** The fence in a ShedLock job. */
class JobFenceTest extends WithDatabase {
    private void fencedWrite() {
        in.transaction(() -> {
            fence.claim();
            counter().increment();
        });
    }

    /** Runs the work in a job that the next run has overtaken. */
    private void lateJob(Runnable work) {
        job("report", () -> {
            takeAway(JobLock.current().held());
            elsewhere(() -> job("report", this::fencedWrite));
            work.run();
        });
    }

    @Test
    void aLateJobIsFencedOff() {
        List<Runnable> writes = List.of(this::fencedWrite, () -> job("inner", this::fencedWrite),
                () -> in.lockedTransaction(() -> fence.claim(JobLock.current().held())));
        for (Runnable write : writes) {
            assertThatThrownBy(() -> lateJob(write)).isInstanceOf(FencedOffException.class);
        }
        assertThat(total()).as("the writes of the next runs").isEqualTo(writes.size());
    }

    @Test
    void aLockedMethodRestsOnItsOwnLock() {
        lateJob(this::fencedIncrement);
        assertThat(total()).isEqualTo(2);
    }

    @Test
    void aFencedJobMayCallOthersThatHaveNewTransactions() {
        job("report", () -> in.transaction(() -> {
            fence.claim();
            in.lockedNewTransaction(this::fencedWrite);
            job("inner", () -> in.newTransaction(this::fencedWrite));
        }));
        assertThat(total()).isEqualTo(2);
    }
}
