# SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only
# od -An -v -td4 OBJECT | awk -v name=NAME -f limits.awk: print the most stack and call frames that a call chain of a compiled object
# needs. Fail if a kernel would refuse it.
#
# The verifier allows a call chain 512 bytes of stack and 8 frames. Helpers do not count. The stack of a function reaches to the lowest
# address below r10 that it uses. Linux 5.10 and 6.1 round that up to a multiple of 32 bytes, and count at least 32. Newer kernels round to
# 16, so a program that loads on the machine of the build can still be refused elsewhere.
#
# It also fails for atomic instructions other than a plain addition, which Linux 5.10 lacks, and for a program with more than 64 maps.
# -v arm64=1 allows these instructions: they are the fences of ARM64, which needs Linux 6.1.
#
# It reads the ELF file itself, so that a build needs no further tool.

BEGIN {
	STACK_MAX = 512; FRAMES_MAX = 8; ROUNDING = 32; MAPS_MAX = 64; OPCODE_LOAD_ADDRESS = 24
	SECTION_SYMBOLS = 2; SECTION_RELOCATIONS = 9; SYMBOL_FUNCTION = 2
	CLASS_LOAD = 1; OPCODE_ADD = 7; OPCODE_CALL = 133; OPCODE_MOVE = 191; CALL_OF_FUNCTION = 1; FRAME_POINTER = 10
	OPCODE_ATOMIC_32 = 195; OPCODE_ATOMIC_64 = 219
}

{ for (field = 1; field <= NF; field++) words[word_count++] = $field }

# Numbers at a position of the file. Those of 64 bits are small enough for their lower half.
function s32(at) { return words[at / 4] + 0 }
function u8(at, word) {
	word = s32(at - at % 4)
	return int((word < 0 ? word + 2 ^ 32 : word) / 256 ^ (at % 4)) % 256
}
function u16(at) { return u8(at) + 256 * u8(at + 1) }
function s16(at) { return u16(at) < 32768 ? u16(at) : u16(at) - 65536 }
function text(at, result) {
	for (result = ""; u8(at); at++) result = result sprintf("%c", u8(at))
	return result
}

# Fields of sections, of symbols, and of instructions.
function section_header(section) { return s32(40) + section * u16(58) }
function section_type(section) { return s32(section_header(section) + 4) }
function section_start(section) { return s32(section_header(section) + 24) }
function section_end(section) { return section_start(section) + s32(section_header(section) + 32) }
function section_link(section) { return s32(section_header(section) + 40) }
function section_target(section) { return s32(section_header(section) + 44) }
function symbol_start(at) { return section_start(u16(at + 6)) + s32(at + 8) }
function class(at) { return u8(at) % 8 }
function destination(at) { return u8(at + 1) % 16 }
function source(at) { return int(u8(at + 1) / 16) }
function is_store(at) { return class(at) == 2 || class(at) == 3 }
function is_atomic(at) { return u8(at) == OPCODE_ATOMIC_32 || u8(at) == OPCODE_ATOMIC_64 }
function is_jump(at) { return class(at) == 5 || class(at) == 6 }

# A function is known by the position of its first instruction.
function read_functions(section, at) {
	symbols = section_start(section)
	for (at = symbols; at < section_end(section); at += 24) {
		if (u8(at + 4) % 16 != SYMBOL_FUNCTION) continue
		names[symbol_start(at)] = text(section_start(section_link(section)) + s32(at))
		ends[symbol_start(at)] = symbol_start(at) + s32(at + 16)
	}
}

function read_relocations(section, at) {
	for (at = section_start(section); at < section_end(section); at += 16)
		relocated[section_start(section_target(section)) + s32(at)] = s32(at + 12)
}

# A call has the distance from itself, or from the symbol of its relocation.
function callee(at) { return (at in relocated ? symbol_start(symbols + 24 * relocated[at]) : at) + 8 * (s32(at + 4) + 1) }

# The compiler computes an address on the stack by copying r10 into a register and adding the offset.
function added_next(at, end, register) {
	for (register = destination(at); (at += 8) < end;) {
		if (destination(at) != register || is_store(at) || is_jump(at)) continue
		return u8(at) == OPCODE_ADD ? s32(at + 4) : 0
	}
	return 0
}

function stack_offset(at, end) {
	if (is_store(at) && destination(at) == FRAME_POINTER) return s16(at + 2)
	if (source(at) != FRAME_POINTER) return 0
	if (class(at) == CLASS_LOAD) return s16(at + 2)
	return u8(at) == OPCODE_MOVE ? added_next(at, end) : 0
}

# Sets bytes and frames of a function, with the chains that need them. The two may be different chains.
function measure(start, at, own, called, largest, longest) {
	if (start in bytes) return
	if (start in entered) fail(names[start] " calls itself, which the kernel does not allow")
	if (!(start in names)) fail("a call leads to no function of the object")
	entered[start] = own = 1
	largest = longest = "none"
	for (at = start + 0; at < ends[start]; at += 8) {
		if (!arm64 && is_atomic(at) && s32(at + 4))
			fail(names[start] " has an atomic instruction that Linux 5.10 lacks; use atomic_add")
		if (-stack_offset(at, ends[start]) > own) own = -stack_offset(at, ends[start])
		if (u8(at) == OPCODE_LOAD_ADDRESS && at in relocated) maps[start] = maps[start] "," map_of(relocated[at])
		if (u8(at) != OPCODE_CALL || source(at) != CALL_OF_FUNCTION) continue
		measure(called = callee(at))
		calls[start] = calls[start] " " called
		if (bytes[called] > bytes[largest]) largest = called
		if (frames[called] > frames[longest]) longest = called
	}
	own = int((own + ROUNDING - 1) / ROUNDING) * ROUNDING
	bytes[start] = own + bytes[largest]
	frames[start] = 1 + frames[longest]
	bytes_chain[start] = " > " names[start] " " own bytes_chain[largest]
	frames_chain[start] = " > " names[start] frames_chain[longest]
}

# All variables of a data section are in one map.
function map_of(symbol, section) {
	section = u16(symbols + 24 * symbol + 6)
	return text(section_start(u16(62)) + s32(section_header(section))) == ".maps" ? "map " symbol : "section " section
}

# Counts the maps of a function and of those that it calls, as far as the program has not used them yet.
function count_maps(program, start, items, item, count) {
	if (seen[program, start]++) return 0
	split(maps[start], items, ",")
	for (item in items) count += items[item] != "" && !seen[program, items[item]]++
	split(calls[start], items, " ")
	for (item in items) count += count_maps(program, items[item])
	return count
}

function fail(message) {
	print name ": " message > "/dev/stderr"
	exit 1
}

END {
	for (section = 0; section < u16(60); section++) {
		if (section_type(section) == SECTION_SYMBOLS) read_functions(section)
		if (section_type(section) == SECTION_RELOCATIONS) read_relocations(section)
	}
	most_bytes = most_frames = "none"
	for (start in names) {
		measure(start)
		if ((used = count_maps(start, start)) > MAPS_MAX) fail(names[start] " uses " used " maps, and Linux 5.10 allows " MAPS_MAX)
		if (bytes[start] > bytes[most_bytes]) most_bytes = start
		if (frames[start] > frames[most_frames]) most_frames = start
	}
	if (most_bytes == "none") fail("the object has no function")
	if (bytes[most_bytes] > STACK_MAX)
		fail("a call chain needs " bytes[most_bytes] " bytes of stack, and Linux 5.10 and 6.1 allow " STACK_MAX ": " \
		     substr(bytes_chain[most_bytes], 4))
	if (frames[most_frames] > FRAMES_MAX)
		fail("a call chain has " frames[most_frames] " frames, and Linux allows " FRAMES_MAX ": " \
		     substr(frames_chain[most_frames], 4))
	print name ": " bytes[most_bytes] " of " STACK_MAX " bytes of stack, " frames[most_frames] " of " FRAMES_MAX " call frames"
}
