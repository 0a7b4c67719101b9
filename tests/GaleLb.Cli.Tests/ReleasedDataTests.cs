using System.Text.Json;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Facts;
using GaleLb.Platform.Credentials;
using GaleLb.State;
using GaleLb.State.Backups;

namespace GaleLb.Cli.Tests;

/// <summary>
/// Data directories written by released versions (e2e/data). This version must read them completely and get the same state.
/// </summary>
public sealed class ReleasedDataTests : IDisposable
{
    private readonly ReleasedData _data = new();

    public static TheoryData<string> Releases => [.. ReleasedData.Names];

    public void Dispose() => _data.Dispose();

    [Theory]
    [MemberData(nameof(Releases))]
    [Trait("Category", "Extended")]
    public async Task Replay_DataOfARelease_HasTheStateAndDigestsThatItHad(string release)
    {
        GalectlRun run = await GalectlRun.OfAsync("replay", _data.Unpack(release), "-o", "json");

        run.ExitCode.Should().Be(0, run.Error);
        using JsonDocument now = JsonDocument.Parse(run.Output), then = JsonDocument.Parse(
            await File.ReadAllTextAsync(ReleasedData.PathOf(release + ".json")));
        Differences(then.RootElement, now.RootElement, "$").Should().BeEmpty();
    }

    /// <summary>Digests of the state do not show fields that are exchanged in both reading and writing.</summary>
    [Theory]
    [InlineData(9, "log")]
    [InlineData(9, "snapshot")]
    [InlineData(9, "backup")]
    [InlineData(10, "log")]
    [InlineData(10, "snapshot")]
    [InlineData(10, "backup")]
    [InlineData(11, "log")]
    [InlineData(11, "snapshot")]
    [InlineData(11, "backup")]
    public void Tokens_OfARelease_KeepTheirRolesUnlessRevoked(uint version, string source)
    {
        ClusterKey key = ClusterKey.Read(ReleasedData.PathOf("test-only.key"));
        ClusterState state = source == "backup"
            ? Backup.Decode(ReleasedData.ReadBackup(version)).State
            : _data.ReadLog($"state-{version}-{source}").ReplayCluster();
        CatchUp catchUp = new();
        catchUp.Publish(state.AppliedIndex);
        ClusterTokens tokens = new(key, () => null, new Replayed(state), catchUp);

        string[] issued = File.ReadAllLines(ReleasedData.PathOf($"state-{version}.tokens"));

        issued.Select(token => tokens.Find(token)?.Role ?? "refused")
            .Should().Equal("node", "reader", "operator", "group:team pools:public nodes:10.98.2.0/24 allow:local", "refused");
        issued.Select(token => ClusterToken.AuthorityOf(token, source)?.Thumbprint).Should().AllBe(key.Authority.Thumbprint);
        state.Access.SecuredBy.Should().Be(key.Id);
    }

    /// <summary>
    /// Lists the keys of <paramref name="then"/> that are missing or different in <paramref name="now"/>. Additional keys are allowed.
    /// </summary>
    private static IEnumerable<string> Differences(JsonElement then, JsonElement now, string path)
    {
        if (then.ValueKind == JsonValueKind.Object && now.ValueKind == JsonValueKind.Object)
        {
            return then.EnumerateObject().SelectMany(p => now.TryGetProperty(p.Name, out JsonElement value)
                ? Differences(p.Value, value, $"{path}.{p.Name}")
                : [$"{path}.{p.Name} is missing"]);
        }

        if (then.ValueKind == JsonValueKind.Array && now.ValueKind == JsonValueKind.Array && then.GetArrayLength() == now.GetArrayLength())
        {
            return then.EnumerateArray().Zip(now.EnumerateArray())
                .SelectMany((pair, n) => Differences(pair.First, pair.Second, $"{path}[{n}]"));
        }

        return JsonElement.DeepEquals(then, now) ? [] : [$"{path} was {then}, and is {now}"];
    }

    private sealed record Replayed(ClusterState State) : IStateSource;
}
