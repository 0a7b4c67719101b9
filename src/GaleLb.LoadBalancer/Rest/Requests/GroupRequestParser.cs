using System.Collections.Immutable;
using System.Net;
using GaleLb.Api;
using GaleLb.Configuration;
using GaleLb.Configuration.Options;
using GaleLb.Configuration.Writing;
using GaleLb.LoadBalancer.Local;
using GaleLb.LoadBalancer.Rest.Guards;
using GaleLb.LoadBalancer.Rest.Resources;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.State;
using GaleLb.State.Nodes;
using GaleLb.State.Pools;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.LoadBalancer.Rest.Requests;

/// <summary>Reads the body of a request for a group, in JSON or TOML. A wrong service or node does not keep the others out.</summary>
internal sealed class GroupRequestParser(
    ServiceRequestParser services, NodeRequestParser nodes, DefinitionObstacles obstacles, FileSettings own)
{
    /// <param name="scope">The limits of the caller's token; null if it has none.</param>
    public GroupContent Read(string group, byte[] body, string? contentType, GroupScope? scope, ClusterState state)
    {
        PoolState pools = state.Pools;
        GroupContent content = new();
        if (IsToml(contentType))
            ReadToml(body, content);
        else
            ReadJson(RequestFields.Read(body, contentType, RestJson.Default.GroupRequest), content, state);
        ClusterSettings read = content.Settings;
        content.Settings = read with
        {
            Services = Take(content, FileEntry.Services, read.Services, service => service.Name, Admit),
            Nodes = Take(
                content, FileEntry.Nodes, read.Nodes, node => node.Name,
                node => obstacles.Find(node, isOfOperator: false) is { } no ? throw no : node),
        };
        if (scope is not null && read.Sources.FirstOrDefault(source => source.IsHost) is { } host)
        {
            throw Problem.Invalid(
                $"nodes.{host.Name}.host", "a token that is limited to a group cannot use the replicas' host names; expected dns or ip");
        }

        return scope is not null && read.Sources.FirstOrDefault(source => source.IsFile) is { } source
            ? throw Problem.Invalid($"nodes.{source.Name}.file", "a token that is limited to a group cannot read files; expected dns or ip")
            : content;

        ServiceDefinition Admit(ServiceDefinition service)
        {
            Problem? outOfScope = scope is null ? null : FindForeignFile(service, group) ?? FindForeignAddress(service, scope, pools);
            if ((outOfScope ?? obstacles.Find(service)) is { } problem)
                throw problem;
            return service.SpelledFor(state.StateVersion);
        }
    }

    public static bool IsToml(string? contentType) =>
        contentType?.StartsWith("application/toml", StringComparison.OrdinalIgnoreCase) == true;

    /// <summary>A check sends its password to the group's own nodes, so the group must not name that of another one.</summary>
    private static Problem? FindForeignFile(ServiceDefinition service, string group) =>
        service.HealthCheck?.Files.Where(file => !file.Name.StartsWith($"{group}.", StringComparison.Ordinal))
            .Select(file => Problem.Invalid(
                $"services.{service.Name}.check.{file.Field}",
                $"with a token that is limited to the group, a name that begins with \"{group}.\" expected; not \"{file.Name}\""))
            .FirstOrDefault();

    /// <summary>With a token that names pools, a service needs addresses, and only those that its group has from these pools.</summary>
    private static Problem? FindForeignAddress(ServiceDefinition service, GroupScope scope, PoolState pools)
    {
        IPAddress? foreign = service.Addresses.FirstOrDefault(
            address => pools.Assigned.GetValueOrDefault(IpKey.Of(address)) is not { } assigned || assigned.Group != scope.Name
                || scope.Pools?.Any(pool => pools.IsOf(assigned, pool)) != true);
        return scope.Pools is null || (foreign is null && !service.Addresses.IsEmpty) ? null : Problem.Invalid(
            $"services.{service.Name}.addresses",
            $"with this token, addresses expected that are assigned to the group from pool {string.Join(" or ", scope.Pools)}; not "
            + (foreign?.ToString() ?? "the replicas' own ones"),
            RejectionDocument.UnassignedAddress);
    }

    /// <summary>Converts items, and notes those that are refused with a <see cref="Problem"/>.</summary>
    private static ImmutableArray<TResult> Take<T, TResult>(
        GroupContent content, string section, IEnumerable<T> items, Func<T, string?> nameOf, Func<T, TResult> convert)
    {
        ImmutableArray<TResult>.Builder taken = ImmutableArray.CreateBuilder<TResult>();
        HashSet<string> names = new(StringComparer.Ordinal);
        foreach (T item in items)
        {
            if (nameOf(item) is not { Length: > 0 } name)
                throw Problem.Invalid($"{section}[{names.Count}].name", "a name expected");
            if (!names.Add(name))
                throw Problem.Invalid($"{section}[{names.Count}].name", $"\"{name}\" is given twice; expected every name once");
            try
            {
                taken.Add(convert(item));
            }
            catch (Problem problem)
            {
                content.Reject($"{section}.{name}", problem);
            }
        }

        return taken.ToImmutable();
    }

    private void ReadToml(byte[] body, GroupContent content)
    {
        ConfigurationResult<LoadBalancerOptions> file =
            ConfigurationFile.ReadSettings(ConfigApi.BodyName, body, own.Started, isOfGroup: true);
        content.Settings = ConfigApi.Require(file);
        content.Warnings = [.. file.Warnings.Select(warning => warning.ToString())];
    }

    /// <summary>A controller that does not know notes or fallbacks of checks must not undo the work of an instance that does.</summary>
    private ServiceDefinition Define(ServiceRequest request, ClusterState state)
    {
        ServiceDefinition wanted = services.Define(request.Name!, request);
        if (state.FindService(wanted.Name)?.Definition is not { } present)
            return wanted;
        if (request.Check is { FallbackPort: null, RefusalGrace: null, PortOptional: null })
            wanted = KeepFallback(wanted, present);
        // After any other change, the note may be outdated.
        return request.Note is null && wanted with { Note = present.Note } == present ? present : wanted;
    }

    private static ServiceDefinition KeepFallback(ServiceDefinition wanted, ServiceDefinition present)
    {
        bool isSame = present.HealthCheck?.WithoutFallback() == wanted.HealthCheck && present.TargetPort == wanted.TargetPort;
        return isSame ? wanted with { HealthCheck = present.HealthCheck } : wanted;
    }

    private void ReadJson(GroupRequest request, GroupContent content, ClusterState state)
    {
        // A body without it is more likely a mistake than the wish to remove all services.
        if (request.Services is null)
            throw Problem.Invalid("services", "the services of the group expected; [] for none");
        content.Settings = content.Settings with
        {
            Services = Take(content, FileEntry.Services, request.Services, s => s.Name, s => Define(s, state)),
            Nodes = Take(content, FileEntry.Nodes, request.Nodes ?? [], n => n.Name, n => nodes.Read(n.Name!, n, isOfOperator: false)),
        };
    }
}
