using System.Net;

namespace GaleLb.LoadBalancer.Paths;

/// <summary>What the rounds have seen of one service address on the public side. Not thread-safe.</summary>
internal sealed class PublicAddress
{
    private const int StrayRoundsMin = 3, UnansweredMin = 4;

    private static readonly TimeSpan Memory = TimeSpan.FromSeconds(15), QuestionPause = TimeSpan.FromSeconds(9);

    private (int Rounds, TimeSpan At) _strays;
    private int _unanswered;

    /// <summary>Clients have succeeded although the gateway ignores the address, as where a provider routes it.</summary>
    private bool _needsNoAnswer;

    public TimeSpan? ClientAt { get; set; }

    public TimeSpan? SucceededAt { get; set; }

    /// <summary>When another replica last reported a route to <see cref="Unrouted"/>.</summary>
    public TimeSpan? RoutedElsewhereAt { get; set; }

    /// <summary>Whether answers have had a default route, at first or while clients succeeded; null before the first look.</summary>
    public bool? HadDefaultRoute { get; set; }

    public TimeSpan? AskedAt { get; private set; }

    /// <summary>A client without a route, and the service that it has asked for; null if there is none.</summary>
    public (IPAddress Client, ClientPath Path)? Unrouted { get; set; }

    /// <summary>Whether the gateway answers the replica's own address, but not this one.</summary>
    public bool IsFiltered => _unanswered >= UnansweredMin && !_needsNoAnswer;

    /// <summary>Neighbours need a moment after each move, so a single round does not count.</summary>
    public bool HasStrays(TimeSpan now) => _strays.Rounds >= StrayRoundsMin && now - _strays.At < Memory;

    public void NoteStray(TimeSpan now)
    {
        if (_strays.At != now)
            _strays = (now - _strays.At < Memory ? _strays.Rounds + 1 : 1, now);
    }

    public bool IsQuestionDue(TimeSpan now) => _unanswered is > 0 and < UnansweredMin || !(now - AskedAt < QuestionPause);

    public void NoteQuestion(bool isAnswered, TimeSpan now)
    {
        bool isRefuted = _unanswered > 1 && SucceededAt > AskedAt;
        _needsNoAnswer = !isAnswered && (_needsNoAnswer || isRefuted);
        (_unanswered, AskedAt) = (isAnswered ? 0 : _unanswered + 1, now);
    }

    public void NoteAbsence() => _unanswered = 0;
}
