package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"ticketing/benchmarks"
	"ticketing/benchmarks/report"
)

type mergeCommand struct {
	Logs   []string      `arg:"" name:"log" help:"Files written with --histogram-log."`
	Files  intervalFiles `embed:""`
	Format format        `embed:""`
}

func (f *mergeCommand) run(stdout, stderr io.Writer) error {
	logs, err := benchmarks.ReadLogs(f.Logs)
	if err != nil {
		return err
	}
	runs, warnings := benchmarks.MergeLogs(logs)
	for _, warning := range warnings {
		fmt.Fprintln(stderr, "ticketbench: warning:", warning)
	}
	return f.Files.with(stdout, func(files *openFiles) error {
		for _, run := range runs {
			if err := files.writeRun(run.LoggedRun); err != nil {
				return err
			}
			if err := f.Format.print(stdout, summarise(run.Total)); err != nil {
				return err
			}
		}
		return nil
	})
}

type reportCommand struct {
	Logs  []string `arg:"" name:"log" help:"Files written with --histogram-log."`
	Out   string   `default:"report.html" placeholder:"FILE" help:"Where to write the page; - is standard output (default ${default})."`
	Title string   `default:"Benchmark" placeholder:"TEXT" help:"Heading of the page (default ${default})."`
}

func (f *reportCommand) run(stdout, _ io.Writer) error {
	if slices.ContainsFunc(f.Logs, f.overwrites) {
		return usageError{errors.New("--out must not be one of the logs")}
	}
	logs, err := benchmarks.ReadLogs(f.Logs)
	if err != nil {
		return err
	}
	if f.Out == "-" {
		return report.Write(stdout, f.Title, logs)
	}
	var page bytes.Buffer
	if err := report.Write(&page, f.Title, logs); err != nil {
		return err
	}
	if err := os.WriteFile(f.Out, page.Bytes(), 0o666); err != nil {
		return err
	}
	_, err = fmt.Fprintln(stdout, "wrote", f.Out)
	return err
}

func (f *reportCommand) overwrites(log string) bool {
	out, outErr := os.Stat(f.Out)
	in, inErr := os.Stat(log)
	return outErr == nil && inErr == nil && os.SameFile(out, in)
}

type compareCommand struct {
	Before string `arg:"" help:"File written with --histogram-log."`
	After  string `arg:"" help:"The same of the other run."`
	Format format `embed:""`
}

type comparison struct {
	Differ  bool                    `json:"differ"`
	Figures []benchmarks.Difference `json:"figures"`
}

func (f *compareCommand) run(stdout, _ io.Writer) error {
	before, err := readSingleRun(f.Before)
	if err != nil {
		return err
	}
	after, err := readSingleRun(f.After)
	if err != nil {
		return err
	}
	var c comparison
	if c.Figures, err = benchmarks.Compare(before, after); err != nil {
		return err
	}
	for _, d := range c.Figures {
		c.Differ = c.Differ || d.Differs
	}
	return f.Format.print(stdout, c)
}

// readSingleRun refuses a sweep, because the median over seconds at different rates means nothing.
func readSingleRun(file string) ([]benchmarks.Interval, error) {
	runs, err := benchmarks.ReadLog(file)
	if err != nil {
		return nil, err
	}
	if len(runs) > 1 {
		return nil, fmt.Errorf("%s has %d runs, and compare takes one; draw sweeps with report", file, len(runs))
	}
	return runs[0].Seconds, nil
}

func (c comparison) String() string {
	text := fmt.Sprintf("%-12s %10s %10s %9s %6s", "", "before", "after", "change", "p")
	for _, d := range c.Figures {
		text += fmt.Sprintf("\n%-12s %10.0f %10.0f %+7.1f %% %6.3f", d.Figure, d.Before, d.After, 100*(d.After/d.Before-1), d.P)
		if d.Differs {
			text += "  differs"
		}
	}
	if c.Differ {
		return text + "\nthe runs differ"
	}
	return text + "\nthe runs do not differ beyond noise"
}

type diskCommand struct {
	Dir    string        `arg:"" help:"Directory on the disk. It gets a temporary file of up to 256 MiB."`
	For    time.Duration `default:"10s" placeholder:"DURATION" help:"Duration of the measurement (default ${default})."`
	Format format        `embed:""`
}

func (f *diskCommand) run(stdout, _ io.Writer) error {
	if f.For <= 0 {
		return usageError{errors.New("--for must be positive")}
	}
	disk, err := benchmarks.QualifyDisk(f.Dir, f.For)
	if err != nil {
		return err
	}
	if err := f.Format.print(stdout, disk); err != nil || disk.Problem == "" {
		return err
	}
	return errors.New("the disk is not good enough: " + disk.Problem)
}
