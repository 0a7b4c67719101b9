using GaleLb.State.Formats;
using GaleLb.State.Log;

namespace GaleLb.State.Commands;

/// <summary>Takes a replica out of service, or back. From state version <see cref="StateVersions.MemberDrains"/> on.</summary>
public sealed record SetMemberDrain(MemberId Member, bool IsDrained) : Command(CommandKind.SetMemberDrain)
{
    /// <summary>More than a cluster has members.</summary>
    public const int MembersMax = 1024;

    internal static SetMemberDrain Fields(scoped ref FieldCodec codec, SetMemberDrain? value) =>
        new(codec.Member(value?.Member), codec.Bool(value?.IsDrained));
}
