namespace GaleLb.LoadBalancer.Copies;

/// <summary>Sends the copies of connections without delay, because their clients are about to reach another replica.</summary>
internal interface ICopyFlusher
{
    /// <summary>Copies the connections of this replica to the others.</summary>
    Task FlushAsync();

    /// <summary>Copies new connections again and again, until a task ends.</summary>
    Task FlushUntilAsync(Task end);

    /// <summary>Tells the other replicas that the routes of this one are about to change.</summary>
    Task AnnounceRouteChangeAsync();
}
