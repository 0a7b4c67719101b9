using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>Knows which state the kernel of each member forwards with.</summary>
internal interface IKernelProgress
{
    /// <summary>Returns the index of the table in a member's kernel; null if the member does not answer.</summary>
    LogIndex? IndexOf(Member member);

    /// <summary>Asks the replicas at these addresses for their newest index. It takes at least a few milliseconds.</summary>
    Task AskAgainAsync(IEnumerable<string> addresses, CancellationToken cancellation);
}
