namespace GaleLb.E2E.Tests.Harness;

/// <summary>Keeps one token of each role in a file beside the key of a test cluster.</summary>
public static class TokenFiles
{
    /// <summary>Returns a file with a token of this role. The first call for a role needs lb-1 and a quorum.</summary>
    public static async Task<string> TokenFileAsync(this ClusterKey key, string role)
    {
        var file = Path.ChangeExtension(key.KeyFile, $"{role}.token");
        if (!File.Exists(file))
        {
            await File.WriteAllTextAsync(file, $"{await key.CreateTokenAsync(Topology.Replica(1), role)}\n");
            await Command.SucceedAsync("chmod", "600", file);
        }

        return file;
    }

    /// <summary>Returns the variable with which topology.sh gives a node its token.</summary>
    public static async Task<string> NodeSettingAsync(this ClusterKey key) => $"GALE_NODE_TOKEN={await key.TokenFileAsync("node")}";
}
