namespace GaleLb.LoadBalancer.Facts;

/// <summary>Says whether this replica is stopping, so that its data plane may be closed. Only LoadBalancerHost publishes it.</summary>
internal sealed class StopNotice
{
    private volatile bool _isGiven;

    public bool IsGiven => _isGiven;

    public void Publish() => _isGiven = true;
}
