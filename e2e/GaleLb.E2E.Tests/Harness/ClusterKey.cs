namespace GaleLb.E2E.Tests.Harness;

/// <summary>The key of a test cluster and its tokens, made with the commands of the README.</summary>
public sealed class ClusterKey
{
    private ClusterKey(string file) => KeyFile = file;

    public string KeyFile { get; }

    /// <summary>The variable with which topology.sh gives a replica this key.</summary>
    public string Setting => $"GALE_CLUSTER_KEY={KeyFile}";

    public static async Task<ClusterKey> CreateAsync(string directory)
    {
        ClusterKey key = new(Path.Combine(directory, "test.key"));
        await Command.SucceedAsync(Repository.Binary("galectl"), "key", "create", key.KeyFile);
        return key;
    }

    /// <summary>Returns a file with a token of this role. The first call for a role needs lb-1 and a quorum.</summary>
    public async Task<string> TokenFileAsync(string role)
    {
        var file = Path.ChangeExtension(KeyFile, $"{role}.token");
        if (!File.Exists(file))
        {
            var token = await Command.SucceedAsync(
                Repository.Script("topology/token.sh"), Topology.Replica(1).Name, role, Repository.Binary("galectl"));
            await File.WriteAllTextAsync(file, token);
            await Command.SucceedAsync("chmod", "600", file);
        }

        return file;
    }

    /// <summary>Returns the variable with which topology.sh gives a node its token.</summary>
    public async Task<string> NodeSettingAsync() => $"GALE_NODE_TOKEN={await TokenFileAsync("node")}";
}
