using System.Collections.Immutable;
using System.Net;
using GaleLb.State.Commands;
using GaleLb.State.Events;
using GaleLb.State.Forwarding;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Texts;

namespace GaleLb.State.Rules;

/// <summary>Adds, replaces and removes services, and assigns an id to each of their addresses.</summary>
internal static class ServiceRules
{
    public static CommandAnswer Apply(Transition t, ServiceCommand requested) => requested switch
    {
        AddService add when t.State.FindService(add.Service) is not null =>
            t.Conflict($"a service named '{add.Service}' exists", "name"),
        AddService add => Check(t, add.Definition) ?? Add(t, add.Definition),
        ReplaceService replace when t.State.FindService(replace.Service) is null => UnknownService(t, replace.Service),
        ReplaceService replace => Replace(t, replace),
        _ when t.State.FindService(requested.Service) is { } service => Remove(t, service),
        _ => UnknownService(t, requested.Service),
    };

    /// <summary>Adds a service that was already checked.</summary>
    public static CommandAnswer Add(Transition t, ServiceDefinition definition)
    {
        ServiceRecord added = new()
        {
            Definition = definition,
            Endpoints = Number(t.State, definition, []),
            LastChange = t.Index,
            SlowStart = definition.SlowStartMs > 0 ? new SlowStart { EmptyAt = t.Now } : SlowStart.None,
        };
        t.PutService(ServiceCheckRules.Await(t, before: null, added).Count(t.State.Nodes.Values));
        SecondAddressRules.AwaitService(t, definition.Name, former: null);
        DepartureRules.Follow(t, definition.Name, former: null);
        t.Record(EventKind.ServiceAdded, definition.Name, definition.Describe());
        return t.Ok();
    }

    /// <summary>Replaces a service, or adds it if the name is new.</summary>
    /// <param name="coming">The nodes that the same entry is about to define.</param>
    public static CommandAnswer Put(Transition t, ServiceDefinition definition, IEnumerable<NodeDefinition>? coming = null)
    {
        if (t.State.FindService(definition.Name) is not { } service)
            return Add(t, definition);
        if (service.Definition.Equals(definition))
            return t.Ok(TextCode.NothingToChange);
        ServiceRecord changed = ServiceCheckRules.Await(t, service, service with
        {
            Definition = definition,
            Endpoints = Number(t.State, definition, service.Endpoints),
            LastChange = t.Index,
            Pending = service.IsSwitching ? service.Pending! with { FormerNodes = null } : service.Pending,
        });
        changed = HeldChangeRules.WithFormerList(t, service, changed, coming ?? []);
        bool wasNew = service.Pending is { IsNew: true }, isNew = changed.Pending is { IsNew: true };
        bool hasSameScheduling = definition.Scheduler == service.Definition.Scheduler
            && definition.SlowStartMs == service.Definition.SlowStartMs
            && definition.BackupNodes.AsSpan().SequenceEqual(service.Definition.BackupNodes.AsSpan());
        if (isNew != wasNew || !hasSameScheduling)
            changed = (changed with { SlowStart = SlowStart.None }).Count(t.State.Nodes.Values);
        else if (!changed.UsedNodes.Equals(service.UsedNodes))
            changed = changed.Relist(service, t.State.Nodes, t.Now);
        else if (definition.KeepsFailedNodes != service.Definition.KeepsFailedNodes)
            changed = changed.Count(t.State.Nodes.Values);
        t.PutService(changed);
        ServiceCheckRules.AwaitListed(t, service);
        SecondAddressRules.AwaitService(t, definition.Name, service);
        DepartureRules.Follow(t, definition.Name, service);
        FindingRules.Follow(t, definition.Name);
        t.Record(EventKind.ServiceChanged, definition.Name, definition.Describe());
        return t.Ok();
    }

    /// <summary>Creates no event, as for load shares.</summary>
    public static CommandAnswer AdvanceSlowStart(Transition t, AdvanceSlowStart command)
    {
        if (t.State.FindService(command.Service) is not { } service)
            return UnknownService(t, command.Service);
        SlowStart next = service.SlowStart.Step(t.Now, service.Definition.SlowStartMs);
        if (ReferenceEquals(next, service.SlowStart))
            return t.Ok(TextCode.NothingToChange);
        t.SetSlowStart(service, next);
        return t.Ok();
    }

    /// <summary>Creates no event: most fences end before any writer changes.</summary>
    public static CommandAnswer SetWriterFence(Transition t, SetWriterFence command)
    {
        t.State = t.State with { WriterFence = command.Known };
        return t.Ok();
    }

    public static CommandAnswer Remove(Transition t, ServiceRecord service)
    {
        t.DropService(service);
        FindingRules.Follow(t, service.Name);
        t.Record(EventKind.ServiceRemoved, service.Name, "");
        return t.Ok();
    }

    private static CommandAnswer Replace(Transition t, ReplaceService command)
    {
        ServiceDefinition present = t.State.Services[command.Service].Definition;
        ServiceDefinition definition = command.Definition with { Group = present.Group };
        if (Check(t, definition) is { } misfit)
            return misfit;
        if (!command.IsGuarded || definition.Equals(present))
            return Put(t, definition);
        return t.Attempt(() => new DefinitionChange([definition], [], [], []).CarryOut(t, Overrides.None) ?? t.Ok());
    }

    private static CommandAnswer UnknownService(Transition t, string name) => t.NotFound($"no service is named '{name}'");

    private static CommandAnswer? Check(Transition t, ServiceDefinition definition)
    {
        if (definition.Check(t.State.StateVersion) is { } wrong)
            return t.Invalid(wrong.Field, wrong.Message);
        if (AddressRules.CheckService(t, definition, "addresses") is { } taken)
            return taken;
        int rows = definition.Rows;
        foreach (ServiceRecord other in t.State.Services.Values)
        {
            if (other.Name == definition.Name)
                continue;
            rows += other.Endpoints.Length;
            if (ServiceCollision.Find(definition, other.Definition) is { } where)
                return t.Conflict($"service '{other.Name}' is already at {where}", "port");
        }

        int rowsMax = ForwardingTable.AddressesMaxIn(t.State.StateVersion);
        if (rows > rowsMax)
            return t.Conflict($"services can have at most {rowsMax} addresses in total; this would make {rows}", "addresses");
        if (NodeCollision.Find([definition], t.State.Nodes.Values.Select(n => n.Definition).OfType<NodeDefinition>()) is { } collision)
            return t.Conflict(collision.Message, collision.Field);
        return t.State.Services.Count < ForwardingTable.ServicesMax || t.State.FindService(definition.Name) is not null
            ? null : t.Conflict($"at most {ForwardingTable.ServicesMax} services are possible");
    }

    /// <summary>
    /// Assigns ids to addresses. An existing address keeps its id; a new one gets the lowest id that is free. From state version
    /// <see cref="StateVersions.LastingServiceIds"/> on, <see cref="ServiceIdRules"/> replaces them at the end of the entry.
    /// </summary>
    private static ImmutableArray<ServiceEndpoint> Number(
        ClusterState state, ServiceDefinition definition, ImmutableArray<ServiceEndpoint> old)
    {
        ImmutableArray<IPAddress?> addresses = definition.Addresses.IsEmpty ? [null] : [.. definition.Addresses];
        SortedSet<ushort> taken = [];
        foreach (ServiceRecord service in state.Services.Values)
        {
            if (service.Name != definition.Name)
            {
                foreach (ServiceEndpoint endpoint in service.Endpoints)
                    taken.Add(endpoint.Id.Value);
            }
        }

        ServiceEndpoint?[] numbered = new ServiceEndpoint?[addresses.Length];
        for (int i = 0; i < numbered.Length; i++)
        {
            numbered[i] = old.FirstOrDefault(e => Equals(e.Address, addresses[i]));
            if (numbered[i] is { } kept)
                taken.Add(kept.Id.Value);
        }

        ushort next = 1;
        for (int i = 0; i < numbered.Length; i++)
        {
            if (numbered[i] is not null)
                continue;
            while (!taken.Add(next))
                next++;
            numbered[i] = new ServiceEndpoint(new ServiceId(next), addresses[i]);
        }

        return [.. numbered.Select(e => e!)];
    }
}
