using System.Collections.Immutable;
using GaleLb.State.Events;
using GaleLb.State.Log;
using GaleLb.State.Settings;

namespace GaleLb.State.Commands;

/// <summary>
/// A request to change the state, stored in a log entry. Any command can be applied to any state. Whether it succeeds is decided when it is
/// applied, and reported in a <see cref="CommandAnswer"/>.
/// </summary>
public abstract record Command(CommandKind Kind)
{
    public virtual CommandKind Kind { get; } = Kind;

    /// <summary>Returns the command without what a replica has added to the request. A repeated request has the same result.</summary>
    internal virtual Command WithoutCircumstances() => this;
}

/// <summary>
/// Creates a cluster in state version 1, for members that lack <see cref="FoundCluster"/>. <paramref name="HashSeed"/> permanently
/// determines the permutations of the rings.
/// </summary>
public sealed record Bootstrap(ClusterId ClusterId, ulong HashSeed, ClusterSettings Settings) : Command(CommandKind.Bootstrap)
{
    /// <summary>
    /// The origin of a bootstrap with a part of the leader's configuration file, because the first state version cannot store the rest.
    /// Once the state version allows it, the leader repeats the command with the whole file.
    /// </summary>
    public static readonly EventOrigin PartialOrigin = new("leader, in part", OriginKind.PartialBootstrap);
}

/// <summary>
/// Several commands in one entry. They are applied in order, and each can succeed or fail. A batch cannot contain another batch.
/// </summary>
public sealed record Batch(ImmutableArray<Command> Commands) : Command(CommandKind.Batch)
{
    public const int CommandsMax = 4096;

    /// <summary>
    /// The maximum number of commands that <see cref="Pack"/> puts into one entry. An entry is applied at once, between two heartbeats of
    /// the leader.
    /// </summary>
    private const int PackedMax = 256;

    /// <summary>
    /// The maximum encoded size of the commands in one entry. Followers limit the size of messages, and an entry is never split.
    /// </summary>
    private const int BytesMax = 1 << 20;

    /// <summary>Packs commands in order into entries that every replica accepts. A single command is not put into a batch.</summary>
    public static IEnumerable<Command> Pack(ImmutableArray<Command> commands)
    {
        int start = 0;
        int bytes = 0;
        for (int i = 0; i < commands.Length; i++)
        {
            int size = CommandCodec.EncodeBody(commands[i]).Length;
            if (i > start && (i - start == PackedMax || bytes + size > BytesMax))
            {
                yield return Entry(start, i);
                (start, bytes) = (i, 0);
            }

            bytes += size;
        }

        if (start < commands.Length)
            yield return Entry(start, commands.Length);

        Command Entry(int from, int to) => to - from == 1 ? commands[from] : new Batch(commands[from..to]);
    }
}

/// <summary>Enables the features of <paramref name="Version"/>. The leader proposes this when every member supports them.</summary>
public sealed record RaiseStateVersion(uint Version) : Command(CommandKind.RaiseStateVersion);

/// <summary>Stages the next baseline, so that the configuration files can be changed on one replica after the other.</summary>
public sealed record StageSettings(ClusterSettings Settings) : Command(CommandKind.StageSettings)
{
    /// <summary>As <see cref="Overrides.IgnoreGuards"/>. Requires state version <see cref="StateVersions.EditsOnce"/>.</summary>
    public bool IgnoresGuards { get; init; }

    public override CommandKind Kind => IgnoresGuards ? CommandKind.StageUnguardedSettings : CommandKind.StageSettings;
}

/// <summary>Withdraws the staged baseline.</summary>
public sealed record UnstageSettings() : Command(CommandKind.UnstageSettings);

/// <summary>
/// Replaces the baseline with the staged settings. The leader proposes this when the files of all voters match them.
/// <paramref name="Staged"/> is the index of the entry that staged them.
/// </summary>
public sealed record SwitchSettings(LogIndex Staged) : Command(CommandKind.SwitchSettings);

/// <summary>
/// Records a request about members as an event. Such a request changes the Raft configuration, not this state. The leader proposes this
/// command before it carries out the request, so that the event names the caller. Later events show whether the change took effect.
/// Requires state version <see cref="StateVersions.MemberCommands"/>.
/// </summary>
/// <param name="Member">The id or address of the member concerned.</param>
/// <param name="Text">The request as text, for display.</param>
/// <param name="Request">The type of the request, from state version <see cref="StateVersions.MemberRequests"/> on.</param>
public sealed record RecordMemberCommand(string Member, string Text, MemberRequestKind Request = MemberRequestKind.None)
    : Command(CommandKind.RecordMemberCommand)
{
    public override CommandKind Kind =>
        Request == MemberRequestKind.None ? CommandKind.RecordMemberCommand : CommandKind.RecordMemberRequest;
}
