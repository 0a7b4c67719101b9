# make OUT=DIRECTORY: the harness and its own packet programs. LAYOUT and WORLD: the directory bpf and the world.c of another build.
OUT ?= ../../.build/bench/packets
BPF := ../../bpf
LAYOUT := $(BPF)
WORLD := world.c
SOURCES := packets.c $(WORLD) answers.c clients.c frame.c katran.c runs.c schedulers.c
BPFFLAGS := -O2 -g -Wall -Werror -target bpf -mcpu=v3 -I/usr/include/$(shell uname -m)-linux-gnu -I$(BPF)

all: $(OUT)/packets $(OUT)/reset.bpf.o $(OUT)/floor.bpf.o

$(OUT)/%.bpf.o: %.bpf.c cell.h | $(OUT)
	"$$($(BPF)/clang.sh)" $(BPFFLAGS) -c $< -o $@

$(OUT)/packets: $(SOURCES) measure.h cell.h $(wildcard $(LAYOUT)/maps/*layout.h) | $(OUT)
	$(CC) -O2 -g -Wall -Wextra -Werror -I. -I$(LAYOUT) -o $@ $(SOURCES) -lbpf -pthread

$(OUT):
	mkdir -p $@

.PHONY: all
