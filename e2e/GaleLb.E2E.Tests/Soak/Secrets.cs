using GaleLb.E2E.Tests.Harness;

namespace GaleLb.E2E.Tests.Soak;

/// <summary>The keys, tokens or certificates of a site, and the copies of them that its machines have.</summary>
internal sealed class Secrets(SetUp setUp, Cluster cluster)
{
    private string? _nodeToken;

    /// <summary>The number of the present cluster key, from 1 on; 0 if there is none.</summary>
    public int Key { get; private set; }

    /// <summary>Whether the former key is still accepted, or before the first key, calls without TLS.</summary>
    public bool IsChanging { get; set; }

    /// <summary>With a cluster key, galectl finds the local token by itself.</summary>
    public string[] GalectlVariables =>
        setUp.Protection == Protection.Certificates ? [$"GALECTL_TOKEN_FILE={cluster.Credentials.WriteTokenFile}"] : [];

    public string OperatorTokenFile(int key) => PathOf($"operator-{key}.token");

    public Task CreateKeyAsync() => Command.SucceedAsync(cluster.Binary("galectl"), "key", "create", PathOf($"{++Key}.key"));

    /// <summary>Lets the REST calls of the test use a new token, which must then outlast all faults.</summary>
    public async Task IssueOperatorTokenAsync()
    {
        var token = await CreateTokenAsync("operator");
        await File.WriteAllTextAsync(OperatorTokenFile(Key), token);
        Cluster.AllReplicas.ToList().ForEach(replica => cluster.Api(replica).Authorize(token.Trim()));
    }

    /// <summary>Each gale-node gets the token at its next start.</summary>
    public async Task IssueNodeTokenAsync() => _nodeToken = await CreateTokenAsync("node");

    /// <summary>Returns the [security] of a replica.</summary>
    public string OfReplica(int replica)
    {
        if (Key == 0)
        {
            return setUp.Protection == Protection.Certificates ? cluster.Credentials.OfReplica(replica) : "";
        }

        var former = Key == 1 ? "accept_plain = true\n" : $"former_cluster_key = '{FormerKeyOf(replica)}'\n";
        return $"\n[security]\ncluster_key = '{KeyOf(replica)}'\n{(IsChanging ? former : "")}";
    }

    /// <summary>Leaves exactly those keys on a replica that <see cref="OfReplica"/> names.</summary>
    public void InstallKeys(int replica)
    {
        Install(IsChanging ? Key - 1 : 0, FormerKeyOf(replica));
        Install(Key, KeyOf(replica));
    }

    /// <summary>Installs the token or certificate of a gale-node, and returns its [security].</summary>
    public async Task<string> InstallForAsync(DefinedNode node)
    {
        if (_nodeToken is null)
        {
            return setUp.Protection == Protection.Certificates
                ? await cluster.Credentials.IssueForNodeAsync(node.Name, setUp.AddressOf(node.Server))
                : "";
        }

        var path = PathOf($"node-{node.Server}.token");
        await File.WriteAllTextAsync(path, _nodeToken);
        return $"\n[security]\nnode_token_file = '{path}'\n";
    }

    private void Install(int key, string path)
    {
        if (key == 0)
        {
            File.Delete(path);
            return;
        }

        File.Copy(PathOf($"{key}.key"), $"{path}.next");
        File.Move($"{path}.next", path, overwrite: true);
    }

    /// <summary>A new cluster is ready before it has raised its state version, which tokens need.</summary>
    private async Task<string> CreateTokenAsync(string role)
    {
        await Eventually.HoldsAsync("the cluster can create tokens", async () =>
            (await cluster.Api(1).GetAsync("/api/v1/state")).GetProperty("state_version").GetInt32() >= 9);
        return await Site.RunAsync(1, cluster.Binary("galectl"), "--timeout", "1m", "tokens", "create", $"{role}-{Key}", role);
    }

    private string KeyOf(int replica) => PathOf($"lb-{replica}/cluster.key");

    private string FormerKeyOf(int replica) => PathOf($"lb-{replica}/cluster-former.key");

    private string PathOf(string name) => Path.Combine(cluster.Directory, name);
}
