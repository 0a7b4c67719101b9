using System.Net;
using GaleLb.DataPlane.Probes;
using GaleLb.Decisions.Leases;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>
/// Who has answered on one public interface in one IP version. A fault counts against a holder later than against a candidate, and ends
/// sooner. So nothing moves when all replicas lose their gateway, or get it back. Not thread-safe.
/// </summary>
internal sealed class NeighbourRecord(PublicNeighbours neighbours)
{
    private const int RoundsToFail = 4, RoundsToRecover = 2, RoundsToOffer = 5;

    /// <summary>Some networks never answer. After so many rounds in vain, only some rounds ask.</summary>
    private const int RoundsToBackOff = 30, RoundsPerQuestion = 8;

    /// <summary>The newest comes first.</summary>
    private Neighbourhood[] _heard = [];
    private HashSet<IPAddress> _known = [];
    private int _roundsInVain;

    /// <summary>The gateway that has answered last, however long ago.</summary>
    private IPAddress? _measured;

    public PublicNeighbours Neighbours { get; set; } = neighbours;

    /// <inheritdoc cref="AddressAccess.HearsOnly"/>
    public Neighbourhood? HearsOnly { get; private set; }

    /// <summary>Who has answered in each of the last rounds. A single miss does not end that.</summary>
    public Neighbourhood Steady { get; private set; }

    /// <summary>Whether the last two rounds have had fewer answers than an earlier one.</summary>
    public bool HasLostSome => Lately < Among(_known.Contains);

    /// <summary>Whether it has once heard more than <see cref="HearsOnly"/>.</summary>
    public bool HasHeardMore => HearsOnly < Among(_known.Contains);

    /// <summary>A gateway that has answered in the last round; null if none has.</summary>
    public IPAddress? Gateway { get; private set; }

    public LinkMeasure Measure { get; private set; }

    private Neighbourhood Lately => _heard.Take(RoundsToRecover).DefaultIfEmpty().Max();

    /// <summary>Returns the questions of the next round.</summary>
    public NeighbourQuestion[] Ask()
    {
        _roundsInVain = _known.Count == 0 ? _roundsInVain + 1 : 0;
        if (_roundsInVain > RoundsToBackOff && _roundsInVain % RoundsPerQuestion != 0)
            return [];
        IPAddress[] targets = Neighbours.Gateways.Contains(Gateway!) ? [Gateway!] : [.. Neighbours.Gateways, .. Neighbours.Replicas];
        return [.. targets.Select(QuestionFor), .. AskForMeasure()];
    }

    public void Take(IReadOnlySet<NeighbourQuestion> answered, ulong packets)
    {
        NeighbourQuestion[] asked = [.. AskForMeasure()], missed = Array.FindAll(asked, question => !answered.Contains(question));
        if (asked.Length > 0)
            Measure = Measure.After(missed.Count(question => !question.IsLarge), missed.Any(question => question.IsLarge), packets);
        else
            Measure = Measure.Restart();
        bool wasSilent = HearsOnly is not null;
        Gateway = Neighbours.Gateways.FirstOrDefault(Answers);
        _measured = Gateway ?? _measured;
        _known = [.. Neighbours.Gateways.Concat(Neighbours.Replicas).Where(one => _known.Contains(one) || Answers(one))];
        _heard = [.. _heard.Prepend(Among(Answers)).Take(RoundsToOffer)];
        Neighbourhood possible = Among(static _ => true), best = _heard.Take(RoundsToFail).Max();
        if (Lately < Steady || (_heard.Length == RoundsToOffer && _heard.Min() > Steady))
            Steady = _heard.Min();
        if (_heard.Take(RoundsToRecover).Min() >= possible)
            HearsOnly = null;
        else if (_heard.Length >= RoundsToFail && best < possible)
            HearsOnly = best;
        if (wasSilent && HearsOnly is null && missed.Length == 0)
            Measure = Measure.Restart();

        bool Answers(IPAddress neighbour) =>
            answered.Contains(QuestionFor(neighbour)) || (missed.Length < asked.Length && neighbour.Equals(asked[0].Target));
    }

    private IEnumerable<NeighbourQuestion> AskForMeasure() => Neighbours.Gateways.Contains(_measured!)
        ? Enumerable.Range(1, LinkMeasure.SmallPerRound + 1).Select(n => QuestionFor(_measured!) with { Number = n, IsLarge = n == 1 })
        : [];

    private NeighbourQuestion QuestionFor(IPAddress neighbour) => new(Neighbours.Interface, Neighbours.Own, neighbour);

    private Neighbourhood Among(Func<IPAddress, bool> counts)
    {
        if (Neighbours.Gateways.Any(counts))
            return Neighbourhood.Gateway;
        return Neighbours.Replicas.Any(counts) ? Neighbourhood.Replicas : Neighbourhood.Nobody;
    }
}
