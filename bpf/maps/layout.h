/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * What the packet programs and user space share: map keys, map values, enums, limits.
 *
 * Every type has fixed-width fields, explicit zeroed padding and an asserted size. The types of C# are generated from them, with their
 * comments: GALELB_WRITE_LAYOUT=1 ./build.sh test DataPlane --filter Layout. A field whose comment begins with "enum NAME" has that type
 * there. An anonymous union becomes one field, with the name of its first member.
 *
 * Addresses are 16 bytes in network order; an IPv4 address is mapped (::ffff:a.b.c.d), so one key space
 * serves both families and the family can be read off the address.
 *
 * Times are CLOCK_MONOTONIC in milliseconds, truncated to 32 bits: compare by ms_since (maps/clock.h), since
 * a time stamp may be a moment ahead. They wrap after 49.7 days: see docs/internals/time-stamps.md.
 */
#ifndef GALELB_LAYOUT_H
#define GALELB_LAYOUT_H

#include "maps/base_layout.h"
#include "maps/config_layout.h"
#include "maps/flood_layout.h"
#include "maps/flow_layout.h"
#include "maps/log_layout.h"
#include "maps/path_layout.h"
#include "maps/route_layout.h"
#include "maps/service_layout.h"
#include "maps/stats_layout.h"

#endif
