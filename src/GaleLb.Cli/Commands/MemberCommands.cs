using System.CommandLine;
using System.Net;
using GaleLb.Api;
using GaleLb.Cli.Api;
using GaleLb.Configuration;

namespace GaleLb.Cli.Commands;

/// <summary><c>galectl cluster add|remove|replace|transfer|drain|undrain</c>: changes the members of a cluster.</summary>
internal static class MemberCommands
{
    public const string ReplicaHelp = "The replica's IP, IP:PORT or id";

    public static IEnumerable<Command> Create(GlobalOptions globals)
    {
        yield return Add(globals);
        yield return Remove(globals);
        yield return Replace(globals);
        yield return Transfer(globals);
        yield return Drain(globals, "drain", "Take a replica out of service: others take its clients, and it keeps its vote");
        yield return Drain(globals, "undrain", "Put a drained replica back into service");
    }

    private static Command Drain(GlobalOptions globals, string verb, string description)
    {
        Argument<string> replica = new("REPLICA") { Description = ReplicaHelp };
        return globals.HandleWrite(
            new Command(verb, description) { replica },
            parsed => new ApiRequest(HttpMethod.Post, $"cluster/members/{Uri.EscapeDataString(parsed.GetRequiredValue(replica))}/{verb}"),
            isAboutMembers: true);
    }

    private static Command Add(GlobalOptions globals)
    {
        Argument<string> address = new("ADDRESS")
        {
            Description = $"The waiting replica's IP, or IP:PORT if its port is not {AddressText.ReplicaPort}",
        };
        return globals.HandleWrite(
            new Command("add", "Add a waiting replica; it votes once it has received the log") { address },
            parsed => Admission(ReplicaAddress(parsed.GetRequiredValue(address))), isAboutMembers: true);
    }

    private static Command Remove(GlobalOptions globals)
    {
        Argument<string> id = new("REPLICA") { Description = ReplicaHelp };
        return globals.HandleWrite(
            new Command("remove", "Remove a replica from the cluster") { id },
            parsed => new ApiRequest(HttpMethod.Delete, $"cluster/members/{Uri.EscapeDataString(parsed.GetRequiredValue(id))}"),
            isAboutMembers: true);
    }

    /// <summary>
    /// Sends two requests, because only one member can change at a time. First checks that a replacement is available. If the second
    /// request fails, the cluster has one member less, and the error message tells how to add the new one.
    /// </summary>
    private static Command Replace(GlobalOptions globals)
    {
        Argument<string> id = new("REPLICA") { Description = "IP, IP:PORT or id of the member that has failed permanently" };
        Argument<string?> address = new("ADDRESS")
        {
            Description = "IP or IP:PORT of the empty replica that waits (default: the failed member's address)",
            Arity = ArgumentArity.ZeroOrOne,
        };
        WriteOptions write = new(globals.Environment, isAboutMembers: true);
        Command command = new("replace", "Replace a member that lost its data or its machine with an empty replica that waits")
        {
            id, address,
        };
        write.AddTo(command);
        globals.Handle(command, async (call, parsed, cancellation) =>
        {
            string name = parsed.GetRequiredValue(id);
            string? given = parsed.GetValue(address) is { } text ? ReplicaAddress(text) : null;
            ClusterDocument cluster = ApiClient.Parse(await call.Api.GetAsync("cluster", cancellation), CliJson.Default.ClusterDocument);
            MemberDocument member = FindMember(cluster, name);
            string gone = member.Id;
            string wanted = given ?? member.Address;
            if (cluster.Members.FirstOrDefault(m => m.Address == wanted && m.Id != gone) is { } other)
            {
                throw new ApiException($"the address {wanted} belongs to member {other.Id}; nothing was removed");
            }

            if (wanted == member.Address)
            {
                RequireSuccessor(cluster, member, IsId(name), write.IsForced(parsed));
            }

            // Members ignore replicas at addresses that are not configured. So let the leader check whether a replica waits there.
            if (wanted != member.Address && !write.IsForced(parsed))
            {
                ApiRequest trial = Admission(wanted) with { Path = "cluster/members?dry_run=true", AwaitsLeader = true };
                await call.Api.SendAsync(trial, cancellation);
            }

            // Use a separate key for each request. With the same key, the second one would be rejected.
            int removed = await write.SendAsync(
                call, parsed,
                new ApiRequest(HttpMethod.Delete, $"cluster/members/{Uri.EscapeDataString(gone)}")
                {
                    IdempotencyKey = write.KeyOf(parsed, "remove"),
                }, cancellation);
            if (write.IsDryRun(parsed))
            {
                return removed;
            }

            try
            {
                ApiRequest admission = Admission(wanted) with { IdempotencyKey = write.KeyOf(parsed, "add") };
                return Math.Max(removed, await write.SendAsync(call, parsed, admission, cancellation));
            }
            catch (ApiException e)
            {
                throw new ApiException(
                    $"member {gone} was removed, but {wanted} was not added: {e.Message}\nTo add it: galectl cluster add {wanted}");
            }
        });
        return command;
    }

    /// <summary>In a repeated command, an address names the new member. So --force skips this check only for an id.</summary>
    private static void RequireSuccessor(ClusterDocument cluster, MemberDocument member, bool isById, bool isForced)
    {
        if (isById && isForced)
            return;
        if (!isById && member.Reachable)
            throw new ApiException($"the member at {member.Address} responds, so it needs no replacement; nothing was removed");
        if (cluster.Waiting.Concat(cluster.Refused).Any(other => other.Address == member.Address && other.Id != member.Id))
            return;
        string advice = isById ? $", or remove {member.Id} anyway with --force" : ", unless the member is already replaced";
        throw new ApiException($"no empty replica waits at {member.Address}: start one there with an empty data_directory{advice}");
    }

    private static bool IsId(string name) => name.All(char.IsAsciiHexDigit);

    private static MemberDocument FindMember(ClusterDocument cluster, string name)
    {
        string kind = IsId(name) ? "id" : "address";
        return ReplicaNames.Find(cluster.Members, name, member => (member.Id, member.Address), detail => new ApiException(detail))
            ?? throw new ApiException($"no member has the {kind} {name}; to add a waiting replica: galectl cluster add ADDRESS");
    }

    private static ApiRequest Admission(string address) =>
        ApiRequest.Of(HttpMethod.Post, "cluster/members", new MemberRequest(address, null), CliJson.Default.MemberRequest);

    private static string ReplicaAddress(string text) => AddressText.TryParseReplica(text, out IPEndPoint? endPoint)
        ? endPoint.ToString()
        : throw new UsageException(
            $"ADDRESS: \"{text}\" is not the address of a replica; expected a value like 10.0.0.4, 10.0.0.4:9091 or [fd00::4]:9091");

    private static Command Transfer(GlobalOptions globals)
    {
        Argument<string?> id = new("REPLICA")
        {
            Description = "IP, IP:PORT or id of the new leader (default: the leader chooses)",
            Arity = ArgumentArity.ZeroOrOne,
        };
        return globals.HandleWrite(
            new Command("transfer", "Transfer leadership to another replica") { id },
            parsed => ApiRequest.Of(
                HttpMethod.Post, "cluster/transfer-leadership", new TransferRequest(parsed.GetValue(id)), CliJson.Default.TransferRequest),
            isAboutMembers: true);
    }
}
