namespace GaleLb.E2E.Tests.Harness;

/// <summary>Tries each cell of the table in docs/operations/security.md at lb-1, with curl.</summary>
/// <param name="galectl">Runs galectl as root on that replica, and returns its output.</param>
public sealed class AccessTable(Func<string[], Task<string>> galectl)
{
    /// <summary>A caller takes the local token if it can read it. It may use TLS or not, at either address.</summary>
    private const string Script = """
        token=${1:-$(cat "/run/gale-lb/token-$(readlink /proc/self/ns/net | tr -cd 0-9)-$4")} ca=$2 host=$3
        cell() {
            for server in http://127.0.0.1 "http://$host" "https://$host"; do
                head -c5 /dev/zero | curl -si -m 60 --noproxy '*' --cacert "$ca" ${token:+-H "Authorization: Bearer $token"} \
                    "$server:$2" "${@:3}" | grep -aqE "$1" && echo yes && return
            done
            echo no
        }
        grpc=(--http2-prior-knowledge -H content-type:application/grpc -H te:trailers --data-binary @-)
        cell '^HTTP/1.1 200' "$4/api/v1/status"
        cell '^HTTP/1.1 404' "$4/api/v1/groups/shop" -X DELETE
        cell '^HTTP/1.1 404' "$4/api/v1/tokens/none" -X DELETE
        cell 'grpc-status: 0' "$5/grpc.health.v1.Health/Check" "${grpc[@]}"
        cell 'grpc-status: 0' "$6/grpc.health.v1.Health/Check" "${grpc[@]}"
        """;

    private static readonly string[] Container = ["unshare", "--mount", "sh", "-c", "mount -t tmpfs own /run && exec \"$@\"", "sh"];

    public async Task ShouldHoldAsync(string key)
    {
        var ca = Path.Combine(Path.GetTempPath(), $"gale-{Guid.NewGuid()}.pem");
        await File.WriteAllTextAsync(ca, await galectl(["key", "show", key]));
        try
        {
            await Command.SucceedAsync("chmod", "644", ca);
            string[][] rows =
            [
                .. File.ReadLines(Path.Combine(Repository.Root, "docs/operations/security.md"))
                    .SkipWhile(line => !line.StartsWith('|')).TakeWhile(line => line.StartsWith('|')).Skip(2)
                    .Select(line => line.Split('|', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries)),
            ];
            rows.Should().HaveCount(9);
            foreach (var row in rows)
            {
                var (machine, wrapper, role) = await CallerAsync(row[0]);
                var token = role is null ? "" : await galectl(["tokens", "create", role.Split(':')[0], role]);
                var tried = await Command.InAsync(
                    machine, "env",
                    [
                        "-C", "/", .. wrapper, "bash", "-c", Script, "bash", token, ca, $"{Topology.PrivateAddress(1)}",
                        $"{Topology.ApiPort}", $"{Topology.NodePort}", $"{Topology.LoadBalancerPort}",
                    ]);
                tried.Output.Split('\n', StringSplitOptions.RemoveEmptyEntries).Should().Equal(row[1..], "the page says so of {0}", row[0]);
            }
        }
        finally
        {
            File.Delete(ca);
        }
    }

    private static string[] Account(string group) => ["setpriv", "--reuid=65534", "--regid=65534", $"--groups={group.Trim()}"];

    /// <summary>A container has its own /run, and usually its own network namespace. The node shares the replica's machine.</summary>
    private static async Task<(NetworkNamespace Machine, string[] Wrapper, string? Role)> CallerAsync(string caller) => caller switch
    {
        "another machine" => (Topology.Node(Topology.Nodes), [], null),
        "a container" => (Topology.Node(Topology.Nodes), Container, null),
        "a container in the host's network" => (Topology.Replica(1), Container, null),
        "a local account" => (Topology.Replica(1), Account("65534"), null),
        "root, or the group `gale-admin`" =>
            (Topology.Replica(1), Account(await Command.SucceedAsync("stat", "-c%g", "/run/gale-lb")), null),
        "the token of a node" => (Topology.Replica(1), Account("65534"), "node"),
        "the token of a group" => (Topology.Node(1), [], "group:shop"),
        _ => (Topology.Node(1), [], caller.Split(' ')[^1]),
    };
}
