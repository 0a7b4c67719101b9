using GaleLb.State.Log;
using GaleLb.State.Settings;

namespace GaleLb.State.Formats;

/// <summary>The end of a snapshot of format version 2: the files of members.</summary>
internal static class OwnershipFormat
{
    /// <summary>Whether the snapshot of a state needs this part.</summary>
    public static bool IsNeeded(ClusterState state) => state.MemberFilesLastChange != LogIndex.Zero;

    /// <param name="state">The state so far.</param>
    public static ClusterState Ownership(this scoped ref FieldCodec codec, ClusterState state)
    {
        ClusterState? value = codec.IsWriting ? state : null;
        state = state with
        {
            MemberFilesLastChange = codec.Index(value?.MemberFilesLastChange),
            MemberFiles = codec.Map(value?.MemberFiles, MemberFile.MembersMax, 10, Member, file => file.Member),
        };
        return IsNeeded(state) ? state : throw codec.Bad("format version 2 without a need for it");
    }

    private static MemberFile Member(scoped ref FieldCodec codec, MemberFile? value) =>
        new(codec.Member(value?.Member), codec.Text(value?.Running), codec.Settings(value?.Taken));
}
