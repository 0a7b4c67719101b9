using System.Net;
using GaleLb.Api;
using GaleLb.Cli.Api;

namespace GaleLb.Cli.Setup;

/// <summary>Follows a started replica until the leader has added it.</summary>
/// <param name="local">Asks that replica.</param>
internal sealed class JoinProgress(GalectlEnvironment environment, ApiClient local, JoinDocument joined)
{
    private readonly IPEndPoint _own = IPEndPoint.Parse(joined.Address);

    /// <summary>Until a member has called, no leader adds the replica, so its installation can be taken back.</summary>
    public async Task AwaitContactAsync(CancellationToken cancellation)
    {
        if (await SetupSteps.WaitAsync(environment, FindSilenceAsync, cancellation) is { } obstacle)
            throw new SetupException(obstacle);

        async Task<string?> FindSilenceAsync() => await ReadAsync(cancellation) is { Members.Count: 0, Waiting.Count: 0, Refused.Count: 0 }
            ? $"no member has called {_own}; the firewalls of all replicas must admit TCP port {_own.Port} from each other"
            : null;
    }

    /// <summary>Returns the lines for the operator.</summary>
    public async Task<string[]> AwaitVoteAsync(bool isWitness, CancellationToken cancellation)
    {
        if (joined.AwaitsAnother)
        {
            return
            [
                $"{_own.Address} is ready, and waits for a third machine: two voters would fail sooner than one.",
                $"Both are added when that one joins. To go on with two, run on the first: galectl cluster add {_own}",
            ];
        }

        ClusterDocument cluster = new();
        if (await SetupSteps.WaitAsync(environment, FindObstacleAsync, cancellation) is { } obstacle)
        {
            throw new SetupException(
                $"{_own.Address} runs, but has no vote yet: {obstacle}. It joins by itself once the leader can add it; galectl health on a "
                + $"member names the obstacle. Firewalls must admit TCP port {_own.Port} in both directions");
        }

        string place = joined.Replaces is null ? "has joined" : $"has replaced the member at {joined.Replaces}";
        string result = $"{_own.Address} {place}{(isWitness ? " as a witness" : "")}. The cluster has {cluster.Members.Count} replicas.";
        return cluster.Members.Count % 2 == 0 ? [result, "They tolerate no more failures than one less; add a further machine."] : [result];

        async Task<string?> FindObstacleAsync()
        {
            string self = ApiClient.Parse(await local.GetAsync("status", cancellation), CliJson.Default.StatusDocument).Replica.Id;
            cluster = await ReadAsync(cancellation);
            if (!cluster.Members.Any(member => member.Id == self && member.Role is "voter" or "leader"))
                return "the leader has not added it, or still sends it the log";
            // The machine that has waited for this one is added next.
            bool isGrowing = joined.Replaces is null && cluster.Members.Count == 2;
            return isGrowing || cluster.Members.Any(member => member.Role == "learner") ? "another new machine has no vote" : null;
        }
    }

    private async Task<ClusterDocument> ReadAsync(CancellationToken cancellation) =>
        ApiClient.Parse(await local.GetAsync("cluster", cancellation), CliJson.Default.ClusterDocument);
}
