using GaleLb.DataPlane.Layout;

namespace GaleLb.Bpf.Tests.Support;

internal static class Reasons
{
    /// <summary>Whether a packet counts this besides its one reason.</summary>
    public static bool IsAdditional(this GaleReason reason) =>
        reason is GaleReason.ResetSent or GaleReason.UnreachableSent or GaleReason.PortReusedAnswered or GaleReason.PortReusedWaiting;
}
