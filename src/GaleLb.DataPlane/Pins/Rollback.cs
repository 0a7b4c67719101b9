namespace GaleLb.DataPlane.Pins;

/// <summary>Undoes the steps of a failed start in reverse order. After a successful start it does nothing.</summary>
internal sealed class Rollback : IDisposable
{
    private readonly Stack<Action> _steps = new();
    private readonly Stack<IDisposable> _needed = new();

    public void OnFailure(Action undo) => _steps.Push(undo);

    /// <summary>Returns an object, and disposes of it if the start fails.</summary>
    public T DisposeOnFailure<T>(T item)
        where T : IDisposable
    {
        _steps.Push(() => item.Dispose());
        return item;
    }

    /// <summary>Disposes of an object that the steps need: after the steps, or at the end of a successful start.</summary>
    public void DisposeAfter(IDisposable item) => _needed.Push(item);

    public void Keep() => _steps.Clear();

    public void Dispose()
    {
        while (_steps.TryPop(out Action? undo))
            undo();
        while (_needed.TryPop(out IDisposable? item))
            item.Dispose();
    }
}
