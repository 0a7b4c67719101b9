using GaleLb.Api;
using GaleLb.Configuration.Options;
using GaleLb.DataPlane.Addresses;
using GaleLb.Decisions.Leases;
using GaleLb.Decisions.Serving;
using GaleLb.LoadBalancer.Facts;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Rest.Requests;
using GaleLb.LoadBalancer.Rest.Server;
using GaleLb.State;
using GaleLb.State.Addresses;
using GaleLb.State.Commands;
using GaleLb.State.Log;

namespace GaleLb.LoadBalancer.Rest.Resources;

/// <summary>Requests that take a replica out of service and back.</summary>
internal sealed class MemberDrainApi(ReplicaParts parts, CommandRunner runner, LatestFitness fitness, TimeProvider time)
{
    private bool IsRouted => parts.File.Started.PublicInterface.Failover == AddressFailover.Bgp;

    private bool IsLeased => parts.File.Started.PublicInterface.Failover == AddressFailover.Arp;

    public void Map(ApiRoutes routes)
    {
        routes.Map(ApiEndpoints.DrainMember, (request, id) => RunAsync(request, Uri.UnescapeDataString(id), isDrained: true));
        routes.Map(ApiEndpoints.UndrainMember, (request, id) => RunAsync(request, Uri.UnescapeDataString(id), isDrained: false));
    }

    private async Task<IResult> RunAsync(HttpRequest request, string id, bool isDrained)
    {
        if (RequestFields.FindMisplaced(await RequestBody.ReadBytesAsync(request, RequestBody.BytesMax)) is { } misplaced)
            return misplaced;
        RequestOptions options = ClusterApi.ReadOptions(request);
        // The guard must know of a drain that another replica has just answered.
        await runner.CatchUpAsync(request);
        if (ClusterApi.FindMemberOfPath(parts.Replica.Status.Membership.Members, id) is not { Vacant: false } member)
            return Problem.NotFound("member", id);
        if (isDrained && options.Wait is { } whole)
            options = options with { Wait = whole - await WaitForSuccessorAsync(request, member, options, whole / 2) };
        if (isDrained && FindObstacle(member, options) is { } obstacle)
            return obstacle;

        SetMemberDrain command = new(member.Id, isDrained);
        long started = time.GetTimestamp();
        IResult result = await runner.CarryOutAsync(request, options, _ => command, report: null);
        if (result is IValueHttpResult<DryRunDocument> { Value: { Detail: null } preview })
            preview.Detail = isDrained ? DescribeDrain(member) : $"{member.Address} would take clients again";
        if (result is IValueHttpResult<WriteDocument> { Value: { } written } && options.Wait is { } limit
            && await WaitAsync(command, started, limit, request.HttpContext.RequestAborted) is { } rest)
        {
            written.Detail = $"{member.Address} {rest}";
            written.AppliedOn = [.. written.AppliedOn!.Where(address => address != member.Address)];
            written.Missing = [.. written.Missing!.Union([member.Address], StringComparer.Ordinal)];
        }

        return result;
    }

    private Problem? FindObstacle(Member member, RequestOptions options)
    {
        if (IsWitness(member.Id))
            return Problem.Invalid("id", $"a replica that serves clients expected; {member.Id} at {member.Address} is a witness");
        if (options.Force || parts.Store.State.DrainedMembers.Contains(member.Id))
            return null;
        if (parts.Store.State.Floating.FirstOrDefault(floating => WouldStay(floating, member.Id)) is { } staying)
        {
            return new Problem(
                StatusCodes.Status409Conflict, "Refused",
                $"the floating address '{staying.Name}' would stay on {member.Address}, because no other replica passes its checks "
                + "(`galectl addresses`); move it or its primary first, or set force to drain the rest", "force");
        }

        if (HasSuccessor(member.Id))
            return null;
        string sessions = IsRouted ? " or its BGP sessions" : "";
        string advice = Candidates(member.Id).FirstOrDefault(other => !fitness.View.Reported(other.Id).TakesAddresses) is { } starting
            ? $"try again if {starting.Address} has just started, repair it{sessions}"
            : "start, repair or undrain one";
        return new Problem(
            StatusCodes.Status409Conflict, "Refused",
            $"no other replica can serve the clients of {member.Address}; {advice}, or set force to do it anyway", "force");
    }

    private bool IsWitness(MemberId member) =>
        member == parts.Replica.Self ? parts.Identity.IsWitness : parts.Network.Directory.IsWitness(member);

    /// <summary>Returns the other replicas that run, and may only lack their probes, routes or checks of floating addresses.</summary>
    private IEnumerable<Member> Candidates(MemberId leaving) => parts.Replica.Status.Membership.Members
        .Where(other => other.Id != leaving && !IsWitness(other.Id) && !parts.Store.State.DrainedMembers.Contains(other.Id))
        .Where(other => fitness.View.Reported(other.Id).IsCurrent);

    /// <summary>Returns how much of the limit it has used.</summary>
    private async Task<TimeSpan> WaitForSuccessorAsync(HttpRequest request, Member member, RequestOptions options, TimeSpan limit)
    {
        if (!IsAwaited())
            return TimeSpan.Zero;
        long started = time.GetTimestamp();
        CancellationToken aborted = request.HttpContext.RequestAborted;
        Task over = Task.Delay(limit, time, aborted);
        while (!over.IsCompleted && time.GetElapsedTime(started) < limit && IsAwaited())
            await await Task.WhenAny(over, Task.Delay(FailoverTime.Default.Interval, time, aborted));
        await runner.CatchUpAsync(request);
        TimeSpan used = time.GetElapsedTime(started);
        return used < limit ? used : limit;

        bool IsAwaited() => !IsWitness(member.Id) && FindObstacle(member, options) is not null && Candidates(member.Id).Any();
    }

    private bool WouldStay(FloatingDefinition floating, MemberId member)
    {
        (ClusterState state, FitnessView view) = (parts.Store.State, fitness.View);
        bool isLastResort = view.OfferOf(member, floating).Suitability == Suitability.LastResort;
        Suitability needed = isLastResort ? Suitability.LastResort : Suitability.Passes;
        IEnumerable<MemberId> others = view.Others.Keys.Append(view.Self).Except([member, .. state.DrainedMembers]);
        return state.Addresses.GetValueOrDefault(State.Nodes.IpKey.Of(floating.Addresses[0]))?.Holder == member
            && !others.Select(other => view.OfferOf(other, floating)).Any(offer => offer.Suitability >= needed || offer.IsRising);
    }

    private bool HasSuccessor(MemberId member)
    {
        FitnessView view = fitness.View with { Drained = parts.Store.State.DrainedMembers };
        ReplicaFitness leaving = view.Of(member);
        MemberId[] successors =
        [
            .. parts.Replica.Status.Membership.Members.Select(other => other.Id).Where(
                other => other != member && view.Of(other).TakesAddresses && !leaving.Replaces(view.Of(other), leaving.Services.Keys)),
        ];
        return successors.Length > 0 && ServiceAddresses.Of(parts.Store.State).Values
            .Where(address => view.Networks.Serves(member, address))
            .All(address => successors.Any(other => view.Networks.Serves(other, address)));
    }

    private string DescribeDrain(Member member)
    {
        string text = $"{member.Address} would report that it is not ready";
        string[] held = AddressesToLeave(member.Id);
        if (!IsRouted && held.Length == 0)
            return text;
        text += IsRouted ? ", and withdraw its routes" : $", and hand over {string.Join(", ", held)}";
        if (!HasSuccessor(member.Id))
            text += " once another replica is ready";
        if (ServiceAddresses.Floating(parts.Store.State).Any(address => held.Contains(address.ToString())))
            text += "; open connections to floating addresses would end";
        bool isCopied = parts.Store.State.Addresses.Values.Any(a => a.Home == member.Id);
        return isCopied || parts.Store.State.Services.IsEmpty
            ? text
            : $"{text}; open L4 connections would end, because it has no source_addresses that move";
    }

    /// <summary>Returns what is left to do at the end of the time; null if nothing is.</summary>
    private async Task<string?> WaitAsync(SetMemberDrain command, long started, TimeSpan limit, CancellationToken aborted)
    {
        while (FindRest(command) is { } rest)
        {
            if (time.GetElapsedTime(started) >= limit)
                return rest;
            await Task.Delay(FailoverTime.Default.Interval, time, aborted);
        }

        if (IsRouted && command.IsDrained)
            await Task.Delay(RoutedAddresses.Withdrawal, time, aborted);
        return null;
    }

    private string? FindRest(SetMemberDrain command)
    {
        FitnessView view = fitness.View;
        if (!command.IsDrained)
        {
            bool lacksSource = parts.Store.State.Addresses.Values.Any(a => a.Home == command.Member && a.Holder != a.Home);
            return view.Reported(command.Member).TakesAddresses && !lacksSource ? null : "is not ready for clients yet";
        }

        if (AddressesToLeave(command.Member) is { Length: > 0 } held)
            return $"still holds {string.Join(", ", held)}";
        return IsRouted ? FindRoutes(view, command.Member) : null;
    }

    private static string? FindRoutes(FitnessView view, MemberId drained)
    {
        if (view.Reported(drained).TakesAddresses)
            return "still announces its routes";
        // A replica also reports that it takes no addresses while its BGP sessions are new. It keeps them until another one takes over.
        bool isRelieved = view.Others.Keys.Append(view.Self).Any(other => view.Reported(other).TakesAddresses);
        return view.Reported(drained).IsCurrent && !isRelieved ? "may still announce its routes, because no other replica is ready" : null;
    }

    /// <summary>The log keeps the last holders of service addresses also when these do not move by ARP any more.</summary>
    private string[] AddressesToLeave(MemberId member)
    {
        ClusterState state = parts.Store.State;
        if (!IsLeased)
            return [];
        bool keepsSources = ServiceAddresses.NeedSourcesAtHome(state);
        IEnumerable<AddressAssignment> held = state.Addresses.Values.Where(a => a.Holder == member);
        return [.. held.Where(a => !keepsSources || a.Home != member).Select(a => a.Address.ToString())];
    }
}
