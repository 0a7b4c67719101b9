using System.Collections.Immutable;
using GaleLb.State.Settings;

namespace GaleLb.State.Keys;

/// <summary>
/// All keys of a <typeparamref name="TOwner"/>. Files, exports, equality, digests, the history, the log, REST, galectl and the reference
/// are derived from such tables. CONTRIBUTING.md has the recipe for a new key.
/// </summary>
public sealed class KeyTable<TOwner>(TOwner blank)
    where TOwner : class
{
    /// <summary>Has the default of each key.</summary>
    public TOwner Blank { get; } = blank;

    /// <summary>The keys that users can set, in the order of files and of the reference.</summary>
    public ImmutableArray<Key<TOwner>> Keys { get; private set; } = [];

    /// <summary>All that is stored, in the order of the tags.</summary>
    public ImmutableArray<Key<TOwner>> Stored { get; private set; } = [];

    public bool AreSame(TOwner one, TOwner? other)
    {
        if (other is null)
            return false;
        foreach (Key<TOwner> key in Stored)
        {
            if (!key.IsSameIn(one, other))
                return false;
        }

        return true;
    }

    /// <summary>Returns the first state version that can store all values.</summary>
    public uint StateVersionMinOf(TOwner owner) => Stored.Max(key => key.StateVersionMinOf(owner));

    /// <summary>Returns the first key whose value is beyond its limits, and the reason; null if there is none.</summary>
    public (string Field, string Message)? FindFault(TOwner owner)
    {
        foreach (Key<TOwner> key in Keys)
        {
            if (key.FindFault(owner) is { } fault)
                return (key.Name, fault);
        }

        return null;
    }

    /// <summary>Returns the values that replicas compare, in the order of their tags.</summary>
    public IEnumerable<Setting> DigestOf(TOwner owner)
    {
        foreach (Key<TOwner> key in Stored.Where(key => key.InDigest != InDigest.Never))
        {
            if (key.DigestText is null && (key.InDigest == InDigest.Always || key.IsSetIn(owner)))
                yield return new(key.Name, key.TextIn(owner));
            else if (key.DigestText?.Invoke(owner) is { } text)
                yield return new(key.Name, text);
        }
    }

    /// <summary>Only the initializer of the class that declares the table calls this.</summary>
    internal Key<TOwner> Add<T>(Key<TOwner, T> key)
    {
        if (Stored.Any(other => other.Tag == key.Tag))
            throw new ArgumentException($"Another key has the tag {key.Tag} of {key.Name}.", nameof(key));
        key.TakeDefaultFrom(Blank);
        Stored = Stored.Insert(Stored.Count(other => other.Tag < key.Tag), key);
        if (key.Help.Length > 0)
            Keys = Keys.Add(key);
        return key;
    }

    /// <summary>Adds a field that is only stored.</summary>
    internal KeyTable<TOwner> Field<T>(byte tag, KeyKind<T> kind, Func<TOwner, T> get, Func<TOwner, T, TOwner> set)
    {
        Add<T>(new(tag, "", kind, get, set) { InDigest = InDigest.Never });
        return this;
    }
}
