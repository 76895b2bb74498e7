package main

import (
	"regexp"
	"testing"
)

func TestTheSummaryHasSixRowsAndBeginsWithOneCaller(t *testing.T) {
	summary := generated(t, updateSummary, recommendedRun("1", 50, rivals), summaryBegin+summaryEnd)
	rows := regexp.MustCompile(`(?m)^\| (.*?) \|.*×`).FindAllStringSubmatch(summary, -1)
	if len(rows) != 6 || rows[0][1] != goAlone.name {
		t.Errorf("got\n%s", summary)
	}
}
