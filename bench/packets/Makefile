# make OUT=DIRECTORY: the harness and its own packet programs. LAYOUT and WORLD: the directory bpf and the world.c of another build.
OUT ?= ../../.build/bench/packets
BPF := ../../bpf
LAYOUT := $(BPF)
WORLD := world.c
BPFFLAGS := -O2 -g -Wall -Werror -target bpf -mcpu=v3 -I/usr/include/$(shell uname -m)-linux-gnu -I$(BPF)

all: $(OUT)/packets $(OUT)/reset.bpf.o $(OUT)/floor.bpf.o

$(OUT)/%.bpf.o: %.bpf.c cell.h | $(OUT)
	"$$($(BPF)/clang.sh)" $(BPFFLAGS) -c $< -o $@

$(OUT)/packets: packets.c $(WORLD) frame.c katran.c measure.h cell.h $(wildcard $(LAYOUT)/maps/*layout.h) | $(OUT)
	$(CC) -O2 -g -Wall -Wextra -Werror -I. -I$(LAYOUT) -o $@ packets.c $(WORLD) frame.c katran.c -lbpf

$(OUT):
	mkdir -p $@

.PHONY: all
