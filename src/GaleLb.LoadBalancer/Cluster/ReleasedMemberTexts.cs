using GaleLb.State.Commands;
using GaleLb.State.Events;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>
/// The texts of member requests in log entries before state version 5. Those entries have the request only as text. Release
/// 43fe317 writes these texts and finds repeated requests by them, and existing logs contain them. So never change this table.
/// </summary>
internal static class ReleasedMemberTexts
{
    private static readonly (MemberRequestKind Request, string Start, string End)[] Texts =
    [
        (MemberRequestKind.AdmitVoter, "admit ", " as voter"),
        (MemberRequestKind.AdmitObserver, "admit ", " as observer"),
        (MemberRequestKind.Remove, "remove ", ""),
        (MemberRequestKind.TransferLeadership, "hand leadership to ", ""),
        (MemberRequestKind.StepDown, "take leadership from ", ""),
    ];

    /// <summary>The text of a request about the member at <paramref name="address"/>.</summary>
    public static string Write(MemberRequestKind request, string address)
    {
        (_, string start, string end) = Texts.Single(t => t.Request == request);
        return start + address + end;
    }

    public static string AddressOfRemoval(StateEvent recorded) => recorded.Cause.Split(' ')[^1];

    /// <summary>The kind of a recorded request: its data if the entry has it, otherwise by its text.</summary>
    public static MemberRequestKind KindOf(StateEvent recorded) => recorded.MemberRequest != MemberRequestKind.None
        ? recorded.MemberRequest
        : Texts.FirstOrDefault(t =>
            recorded.Cause.StartsWith(t.Start, StringComparison.Ordinal)
            && recorded.Cause.EndsWith(t.End, StringComparison.Ordinal)).Request;
}
