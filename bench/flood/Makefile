# make OUT=DIRECTORY: the sender of SYNs.
OUT ?= ../../.build/bench/flood

$(OUT)/syns: syns.c | $(OUT)
	$(CC) -O2 -g -Wall -Wextra -Werror -o $@ syns.c

$(OUT):
	mkdir -p $@
