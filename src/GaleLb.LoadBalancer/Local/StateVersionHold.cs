using System.Globalization;
using System.Text;
using GaleLb.Rpc.V1;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Log;
using GaleLb.Storage;

namespace GaleLb.LoadBalancer.Local;

/// <summary>An operator's decision to hold the cluster at its state version, or to release it.</summary>
/// <param name="Index">The log index of the decision. The latest one applies; of two at one index, the hold.</param>
internal readonly record struct StateVersionHold(LogIndex Index, bool IsHeld)
{
    /// <summary>The file in the data directory.</summary>
    public const string FileName = "hold";

    private const string Subject = "state-version";

    public static StateVersionHold Later(StateVersionHold one, StateVersionHold other) =>
        other.Index > one.Index || (other.Index == one.Index && other.IsHeld) ? other : one;

    public static StateVersionHold Of(Introduction theirs) => new(new LogIndex(theirs.HoldIndex), theirs.HoldsStateVersion);

    /// <summary>Returns the decision that an event records; the default for other events.</summary>
    public static StateVersionHold Of(StateEvent recorded) => recorded is { Kind: EventKind.MemberOrdered, Subject: Subject }
        ? new(recorded.Index, recorded.Cause == Word(isHeld: true))
        : default;

    /// <summary>Returns the command that records a decision.</summary>
    public static RecordMemberCommand Command(bool isHeld) => new(Subject, Word(isHeld));

    /// <summary>
    /// Reads the file. An empty one is a new hold, by which an operator decides before the replica starts. So is a damaged one, because
    /// raising the version cannot be undone.
    /// </summary>
    /// <param name="last">The last index of this replica's log.</param>
    public static StateVersionHold Read(string directory, LogIndex last)
    {
        string path = Path.Combine(directory, FileName);
        if (!File.Exists(path))
            return default;
        if (File.ReadAllText(path).TrimEnd('\n').Split(' ') is [var word and ("hold" or "release"), var number]
            && ulong.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out ulong index))
        {
            return new(new LogIndex(index), word == Word(isHeld: true));
        }

        // A new cluster has no former release to return to.
        return new(last, IsHeld: last > LogIndex.Zero);
    }

    public void Write(string directory) =>
        DurableFile.Replace(Path.Combine(directory, FileName), Encoding.ASCII.GetBytes($"{Word(IsHeld)} {Index}\n"));

    private static string Word(bool isHeld) => isHeld ? "hold" : "release";
}
