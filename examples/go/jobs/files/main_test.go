package main

import (
	"strings"
	"testing"
)

func TestParseSales(t *testing.T) {
	sales, err := parseSales(strings.NewReader("2030-01-31,\"tea, green\",450\n"))
	if err != nil || len(sales) != 1 || sales[0].product != "tea, green" || sales[0].cents != 450 {
		t.Fatalf("got %v, %v", sales, err)
	}
}

func TestAnInvalidLineIsNamed(t *testing.T) {
	_, err := parseSales(strings.NewReader("2030-01-31,tea,450\n2030-01-31,tea,4.50\n"))
	if err == nil || !strings.HasPrefix(err.Error(), "line 2") {
		t.Fatalf("got %v", err)
	}
}
