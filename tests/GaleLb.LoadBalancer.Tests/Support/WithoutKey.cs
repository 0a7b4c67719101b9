using System.Net;
using GaleLb.Configuration.Options;
using GaleLb.LoadBalancer.Access;
using GaleLb.LoadBalancer.Hosting;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Nodes.Heartbeats;
using GaleLb.LoadBalancer.Rest.Server;
using Microsoft.Extensions.Logging.Abstractions;

namespace GaleLb.LoadBalancer.Tests.Support;

/// <summary>Creates the access rules of a replica that has no cluster key.</summary>
internal static class WithoutKey
{
    public static ApiAccess Api(ApiTokens? tokens, bool mutualTls, Refusals refusals) =>
        new(tokens, mutualTls, refusals) { Tokens = null, Logged = null, Callers = null };

    public static NodeAccess Nodes(IReadOnlyCollection<IPNetwork>? allowed, IEnumerable<string>? tokens, Refusals refusals) =>
        new(allowed, tokens, refusals) { Tokens = null, Callers = null };

    /// <summary>Creates a module that admits nodes in 10.98.0.0/16, and has no files.</summary>
    public static SecurityModule Module(ReplicaIdentity identity, ReplicaFacts facts)
    {
        LoadBalancerSecurityOptions options = new() { AllowedNodes = [IPNetwork.Parse("10.98.0.0/16")] };
        return new(options, "/nonexistent", identity, LocalInterface.None, facts, new ManualTime(), NullLoggerFactory.Instance);
    }
}
