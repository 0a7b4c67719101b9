/* SPDX-License-Identifier: BSD-2-Clause OR GPL-2.0-only */
/*
 * client_limits of TCP services. A client's SYN and its first acknowledgement read its entry in client_tallies. Only a completed handshake
 * writes it, so forged SYNs neither fill the map nor use up an allowance.
 */
#ifndef GALELB_CLIENT_LIMIT_H
#define GALELB_CLIENT_LIMIT_H

#include "flows/flow_slot.h"
#include "services/tally.h"

static __always_inline bool client_is_excepted(const struct gale_address *client, __u32 first_id)
{
	struct gale_allowed_key key;

	key.prefix_length = 8 * (sizeof(key) - offsetof(struct gale_allowed_key, service_id));
	key.service_id = first_id | GALE_ALLOWED_EXCEPT;
	key.version = address_is_ipv4(client) ? 4 : 6;
	key.address = *client;
	return bpf_map_lookup_elem(&allowed_clients, &key) != NULL;
}

/*
 * Returns why the client whose flow was looked up last may not have another connection now, or 0.
 * Reads args->key.
 */
__attribute__((noinline)) int client_refusal_global(__u32 service_id)
{
	struct gale_service_policy *policy = policy_lookup(service_id);
	struct gale_tally_passes *passes = tally_passes_lookup();
	struct flow_args *args = flow_args(FLOW_ARGS_PACKET);
	struct gale_tally_key key = {};
	struct gale_address *client;
	struct gale_tally *tally;
	int reason;

	if (!policy || !passes || !args)
		return 0;
	client = &args->key.source;
	if (address_is_ipv4(client))
		tally_key(&key, policy->first_id, 0, client->word[3], 4);
	else
		tally_key(&key, policy->first_id, client->word[0], client->word[1], 6);
	tally = bpf_map_lookup_elem(&client_tallies, &key);
	if (!tally)
		return 0;
	if (policy->client_connections && tally_open(tally, passes) >= policy->client_connections)
		reason = GALE_DROP_CLIENT_CONNECTIONS;
	else if (policy->client_interval_ns && tally->due_ns + policy->client_interval_ns > bpf_ktime_get_ns() + SECOND_NS)
		reason = GALE_DROP_CLIENT_RATE;
	else
		return 0;
	return client_is_excepted(client, policy->first_id) ? 0 : reason;
}

static __always_inline int client_refusal(const struct gale_service *service)
{
	return unlikely(service->flags & GALE_SERVICE_CLIENT_LIMITS) ? client_refusal_global(service->service_id) : 0;
}

#endif
