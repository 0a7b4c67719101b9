using System.Collections.Immutable;
using GaleLb.State.Commands;
using GaleLb.State.Formats;
using GaleLb.State.Log;

namespace GaleLb.State.Settings;

/// <summary>
/// The last edits of the baseline, and how far the file of each member has followed them. An edit that reaches a member's file late is
/// found here, and does not take effect again (docs/internals/edits.md).
/// </summary>
/// <param name="Edits">Oldest first.</param>
/// <param name="Files">In the order of the members' ids.</param>
public sealed record EditHistory(ImmutableArray<TakenEdit> Edits, ImmutableArray<FilePosition> Files)
{
    /// <summary>Beyond this, the oldest edits are forgotten. Those that are still in the baseline are recognized there.</summary>
    public const int EditsMax = 4096;

    public static readonly EditHistory Empty = new([], []);

    /// <summary>Whether the log has had the file of a member without edits that wait for a reload.</summary>
    public bool Knows(MemberId member) => Files.Any(file => file.Member == member && file.IsKnown);

    /// <summary>Returns the edits of a member's file that the cluster has not had.</summary>
    /// <param name="taken">The file as the cluster last took it.</param>
    public ImmutableArray<KeyEdit> FindNew(MemberId member, ClusterSettings taken, ClusterSettings file, ClusterSettings baseline)
    {
        ImmutableArray<KeyEdit> edits = SettingsMerge.EditsBetween(taken, file);
        if (edits.IsEmpty)
            return [];
        Dictionary<ulong, ulong> ahead = FindAhead(member);
        return [.. edits.Intersect(SettingsMerge.EditsBetween(baseline, file)).Where(edit => !ahead.ContainsKey(edit.Digest()))];
    }

    public bool Equals(EditHistory? other) => other is not null && Edits.SequenceEqual(other.Edits) && Files.SequenceEqual(other.Files);

    public override int GetHashCode() => HashCode.Combine(Edits.Length, Files.Length);

    internal static EditHistory Fields(scoped ref FieldCodec codec, EditHistory? value) => new(
        codec.List(value?.Edits, EditsMax, 16, static (scoped ref c, edit) => new TakenEdit(c.U64(edit.Entry), c.U64(edit.Digest))),
        codec.List(
            value?.Files, MemberFile.MembersMax, 17,
            static (scoped ref c, file) => new FilePosition(c.Member(file.Member), c.U64(file.Entry), c.Bool(file.IsKnown))));

    /// <summary>Keeps only these members. A new one has had all edits before this entry.</summary>
    internal EditHistory WithMembers(ImmutableArray<MemberDigest> members, LogIndex index) => this with
    {
        Files =
        [
            .. Files.IntersectBy(members.Select(listed => listed.Member), file => file.Member)
                .UnionBy(members.Select(listed => new FilePosition(listed.Member, index.Value - 1, IsKnown: false)), file => file.Member)
                .OrderBy(file => file.Member.Value),
        ],
    };

    internal EditHistory Add(ImmutableArray<KeyEdit> edits, LogIndex index) =>
        this with { Edits = [.. Edits.Concat(edits.Select(edit => new TakenEdit(index.Value, edit.Digest()))).TakeLast(EditsMax)] };

    /// <summary>Forgets the last time that the cluster took each of these edits.</summary>
    internal EditHistory Withdraw(ImmutableArray<KeyEdit> edits)
    {
        HashSet<ulong> digests = [.. edits.Select(edit => edit.Digest())];
        return this with { Edits = [.. Edits.Reverse().Where(edit => !digests.Remove(edit.Digest)).Reverse()] };
    }

    /// <summary>Forgets those of these edits that no member's file has reached. No reload could bring them back otherwise.</summary>
    internal EditHistory WithdrawUnreached(ImmutableArray<KeyEdit> edits)
    {
        HashSet<ulong> digests = [.. edits.Select(edit => edit.Digest())];
        ulong reached = Files.Select(file => file.Entry).DefaultIfEmpty().Max();
        return this with { Edits = Edits.RemoveAll(edit => edit.Entry > reached && digests.Contains(edit.Digest)) };
    }

    /// <summary>
    /// Moves a member's file to the earliest entry by which the cluster had all of its edits. A later one could let the next copy of a
    /// file repeat an edit.
    /// </summary>
    internal EditHistory Follow(MemberId member, ImmutableArray<KeyEdit> edits, LogIndex index)
    {
        Dictionary<ulong, ulong> ahead = FindAhead(member);
        ulong reached = edits.Select(edit => ahead.GetValueOrDefault(edit.Digest(), index.Value)).DefaultIfEmpty().Max();
        return this with
        {
            Files = [.. Files.Select(file => file.Member == member ? new(member, Math.Max(file.Entry, reached), IsKnown: true) : file)],
        };
    }

    /// <summary>Returns the edits that a member's file has not reached, each with the first entry that had it.</summary>
    private Dictionary<ulong, ulong> FindAhead(MemberId member)
    {
        ulong reached = Files.FirstOrDefault(file => file.Member == member, new(member, ulong.MaxValue, IsKnown: false)).Entry;
        return Edits.Where(edit => edit.Entry > reached).DistinctBy(edit => edit.Digest).ToDictionary(e => e.Digest, e => e.Entry);
    }
}

/// <summary>An edit, as <see cref="KeyEdit.Digest"/>, and the index of the entry that brought it into the baseline.</summary>
public readonly record struct TakenEdit(ulong Entry, ulong Digest);

/// <summary>The index of the last entry whose edits a member's file has had.</summary>
/// <param name="IsKnown">See <see cref="EditHistory.Knows"/>.</param>
public readonly record struct FilePosition(MemberId Member, ulong Entry, bool IsKnown);
