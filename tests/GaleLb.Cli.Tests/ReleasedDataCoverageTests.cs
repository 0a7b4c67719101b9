using GaleLb.State;
using GaleLb.State.Backups;
using GaleLb.State.Commands;
using GaleLb.State.Keys;
using GaleLb.State.Log;
using GaleLb.State.Services;
using GaleLb.Storage;

namespace GaleLb.Cli.Tests;

/// <summary>The fixtures must contain all that a release can store. If something is missing, add it to e2e/data/write.sh.</summary>
public sealed class ReleasedDataCoverageTests
{
    /// <summary>Only the newest state version can be open, and it gets its fixtures with its release.</summary>
    private static readonly uint Closed = ReleasedData.Names.Contains($"state-{ClusterState.StateVersionMax}-log", StringComparer.Ordinal)
        ? ClusterState.StateVersionMax
        : ClusterState.StateVersionMax - 1;

    [Fact]
    public void Commands_OfClosedVersions_AreReplayedFromAFixture()
    {
        // Only state versions 2 to 4 write RecordMemberCommand.
        CommandKind[] replayed = [.. ReplayedKinds($"state-{Closed}-log"), .. ReplayedKinds("state-4-members")];

        string.Join(", ", Enum.GetValues<CommandKind>().Where(kind => IsKnownIn(Closed, kind)).Except(replayed)).Should().BeEmpty();
    }

    [Fact]
    public void Keys_OfClosedVersions_AreSetInTheBackup()
    {
        ClusterState state = Backup.Decode(ReleasedData.ReadBackup(Closed)).State;
        ServiceDefinition[] services = [.. state.Services.Values.Select(service => service.Definition)];

        string[] unset =
        [
            .. Unset(ServiceKeys.All, services),
            .. Unset(CheckKeys.All, services.Select(service => service.HealthCheck)),
            .. Unset(ClientLimitKeys.All, services.Select(service => service.ClientLimits)),
            .. Unset(NodeKeys.Defined, state.Baseline.Nodes),
            .. Unset(NodeKeys.Parameters, state.Baseline.Nodes),
            .. Unset(NodeKeys.Source, state.Sources),
            .. Unset(PoolKeys.All, state.Pools.Defined),
            .. Unset(FloatingKeys.All, state.Floating),
        ];

        string.Join(", ", unset).Should().BeEmpty();
    }

    [Fact]
    public void IsKnownIn_Version8_LeavesOutOnlyLaterKinds() =>
        Enum.GetValues<CommandKind>().Where(kind => IsKnownIn(9, kind) && !IsKnownIn(8, kind))
            .Should().Equal(CommandKind.AddToken, CommandKind.RevokeToken, CommandKind.SetSecuredBy);

    private static IEnumerable<string> Unset<T>(KeyTable<T> table, IEnumerable<T?> owners)
        where T : class =>
        table.Stored.Where(key => key.Since <= Closed && !owners.OfType<T>().Any(key.IsSetIn))
            .Select(key => $"{typeof(T).Name}.{key.Name} (tag {key.Tag})");

    /// <summary>Leaves out the entries that a snapshot covers, since no test applies them.</summary>
    private static CommandKind[] ReplayedKinds(string name)
    {
        using ReleasedData data = new();
        StoredLog log = data.ReadLog(name);
        IEnumerable<Command> commands = log.To(log.Last).Entries.Where(entry => entry.Kind == EntryKind.Command)
            .Select(entry => CommandCodec.Decode(entry.Payload.Span).Command);
        return [.. commands.SelectMany(one => one is Batch batch ? batch.Commands.Add(one) : [one]).Select(one => one.Kind)];
    }

    /// <summary>A version that knows the kind treats a command without a body as the newest version does.</summary>
    private static bool IsKnownIn(uint version, CommandKind kind)
    {
        byte[] bare = CommandCodec.Encode(new(new UnstageSettings()), version);
        bare[^1] = (byte)kind;
        return ErrorIn(version) == ErrorIn(ClusterState.StateVersionMax);

        string? ErrorIn(uint reader) => Record.Exception(() => CommandCodec.Decode(bare, reader))?.Message;
    }
}
