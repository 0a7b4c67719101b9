using System.Collections.Immutable;

namespace GaleLb.State.Log;

/// <summary>How a member participates. The values are part of the WAL and wire formats.</summary>
public enum MemberRole : byte
{
    /// <summary>Votes and counts in the quorum.</summary>
    Voter = 0,

    /// <summary>Receives the log without a vote. The leader promotes it to voter once it has caught up (thesis §4.2.1).</summary>
    Learner = 1,

    /// <summary>Receives the log and never votes.</summary>
    Observer = 2,
}

/// <summary>
/// One member of the configuration. The engine does not interpret <paramref name="Address"/>, which is "ip:port". A <em>vacant</em> member
/// is a placeholder for a configured address from which no replica has joined yet. It has a random id, counts in the size of the quorum,
/// and never responds.
/// </summary>
public sealed record Member(MemberId Id, string Address, MemberRole Role, bool Vacant = false);

/// <summary>
/// The immutable configuration of the cluster, with members in order of id. It is empty before this member creates or joins a cluster. With
/// an empty configuration, a member never starts an election, but can vote and accept entries.
/// </summary>
public sealed class Membership : IEquatable<Membership>
{
    public static readonly Membership Empty = new([]);

    public Membership(IEnumerable<Member> members)
    {
        Members = [.. members.OrderBy(m => m.Id)];
        for (int i = 1; i < Members.Length; i++)
        {
            if (Members[i].Id == Members[i - 1].Id)
                throw new ArgumentException($"Member {Members[i].Id} is listed twice.", nameof(members));
        }

        Voters = [.. Members.Where(m => m.Role == MemberRole.Voter).Select(m => m.Id)];
    }

    public ImmutableArray<Member> Members { get; }
    public ImmutableArray<MemberId> Voters { get; }
    public bool IsEmpty => Members.IsEmpty;

    /// <summary>The number of votes that form a majority of the voters, including vacant ones.</summary>
    public int Quorum => (Voters.Length / 2) + 1;

    public Member? Find(MemberId id) => Members.FirstOrDefault(m => m.Id == id);
    public Member? Find(string address) => Members.FirstOrDefault(m => string.Equals(m.Address, address, StringComparison.Ordinal));
    public bool IsVoter(MemberId id) => Voters.Contains(id);

    public Membership With(Member member) => new(Members.Where(m => m.Id != member.Id).Append(member));
    public Membership Without(MemberId id) => new(Members.Where(m => m.Id != id));

    public bool Equals(Membership? other) => other is not null && Members.SequenceEqual(other.Members);
    public override bool Equals(object? obj) => Equals(obj as Membership);
    public override int GetHashCode() => Members.Length == 0 ? 0 : HashCode.Combine(Members.Length, Members[0]);
}
