using System.Globalization;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Peers;
using GaleLb.State;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Cluster;

/// <summary>Decides which state versions this replica supports and when the leader may raise the cluster's version.</summary>
internal static class SupportedVersions
{
    /// <summary>The highest version that this process may apply.</summary>
    /// <exception cref="InvalidDataException">The value is not a state version that this program supports.</exception>
    public static uint Rehearsed(Func<string, string?> variable, ILogger log)
    {
        if (variable(StateStore.RehearsalVariable) is not { Length: > 0 } text)
            return ClusterState.StateVersionMax;
        if (!uint.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out uint version)
            || version is < ClusterState.StateVersionFloor or > ClusterState.StateVersionMax)
        {
            throw new InvalidDataException(
                $"{StateStore.RehearsalVariable}: \"{text}\"; expected {ClusterState.StateVersionFloor} to {ClusterState.StateVersionMax}");
        }

        log.LogWarning(
            "{Variable} is set: like an older release, this replica supports state versions up to {Version}",
            StateStore.RehearsalVariable, version);
        return version;
    }

    /// <summary>
    /// The highest version that all members support; null if it is not higher than the current one, or if a member is unknown.
    /// </summary>
    /// <remarks>
    /// A placeholder member may remain for weeks, so nobody waits for it. If its replica comes later and does not support the version, it
    /// is refused until it is upgraded.
    /// </remarks>
    /// <param name="running">
    /// The running replicas of the configured list. One that is about to replace a placeholder is no member yet, but counts like one.
    /// </param>
    public static uint? Due(
        ClusterState state, uint ownMax, Membership membership, MemberId self, PeerDirectory directory, IEnumerable<PeerRecord> running)
    {
        if (state.StateVersion >= ownMax)
            return null;
        uint common = ownMax;
        foreach (Member member in membership.Members.Where(member => member.Id != self && !member.Vacant))
        {
            if (directory.Find(member.Id)?.Introduction is not { } introduction)
                return null;
            common = Math.Min(common, introduction.StateVersionMax);
        }

        foreach (PeerRecord peer in running)
        {
            if (peer is { Refusal: null, Introduction: { } introduction })
                common = Math.Min(common, introduction.StateVersionMax);
        }

        return common > state.StateVersion ? common : null;
    }
}
